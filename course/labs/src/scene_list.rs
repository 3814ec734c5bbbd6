//! The macro with which labs list their scenes.

/// Lists scenes as `name, node count, function: English summary, French summary`. Each function gets the `Cluster`
/// that the file imports, or the `Stage` itself if the list begins with `on Stage;`.
macro_rules! scenes {
    (on Stage; $($scenes:tt)*) => {
        scenes! { @each stage => stage; $($scenes)* }
    };
    (
        @each $stage:ident => $argument:expr;
        $($name:literal, $node_count:literal, $script:ident: $english:literal, $french:literal;)*
    ) => {
        pub(crate) const SCENES: &[node_tester::scenes::Scene] = &[$(node_tester::scenes::Scene {
            name: $name,
            summary: [$english, $french],
            node_count: $node_count,
            script: |$stage| $script($argument),
            rulebook: None,
        }),*];
    };
    ($first:literal $($rest:tt)*) => {
        scenes! { @each stage => &mut Cluster::new(stage); $first $($rest)* }
    };
}
