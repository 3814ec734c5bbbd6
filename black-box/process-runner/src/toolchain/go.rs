//! The [`Toolchain`] of Go. `crate::go` compiles a program to WebAssembly, so its runtime is Node.

use node_tester::language::CodeLanguage;

use super::{Installation, Toolchain, node::Node};

pub(crate) static TOOLCHAIN: Toolchain = Toolchain {
    language: CodeLanguage::Go,
    extensions: &["go"],
    main_extensions: &["go"],
    library_imports: &[" NewNode()", "(NewNode()", "=NewNode()", "\tNewNode()"],
    packages_folder: Some("vendor"),
    local_interpreter: None,
    package_installation: "go get {}",
    package_probe: ["list", "{}"],
    editor_settings: &[],
    interpreter_name: "Go",
    command: "go",
    version_min: (1, 22),
    environment_errors: &[],
    image: "golang:1.26-trixie",
    image_packages: None,
    debugger_advice: [
        "No debugger can replay a program in Go. Log what you want to see with `log.Printf`, and run `archipel lab \
         check --verbose`, which repeats the same failure and lists your lines between the messages.",
        "Aucun débogueur ne peut rejouer un programme en Go. Affichez ce que vous voulez voir avec `log.Printf`, puis \
         lancez `archipel lab check --verbose`, qui reproduit le même échec et montre vos lignes entre les messages.",
    ],
    attach_advice: None,
    is_compiled: true,
    concurrency_notice: Some((
        "go ",
        [
            "The check runs goroutines in the order in which they become ready, and never interrupts one. So it misses \
             data races, and bugs that appear only in a different order, such as `wg.Add` inside the goroutine. Run \
             `go vet`, and check the executable that `go build -race` makes.",
            "La vérification exécute les goroutines dans l'ordre où elles sont prêtes, sans jamais en interrompre. \
             Elle ne voit donc ni les accès concurrents, ni les erreurs qui exigent un autre ordre, comme `wg.Add` \
             dans la goroutine. Lancez `go vet`, et vérifiez l'exécutable que produit `go build -race`.",
        ],
    )),
    installation: Installation {
        site: "https://go.dev/dl",
        windows_command: "go",
        managers: [
            ("winget", "winget install GoLang.Go"),
            ("Homebrew (https://brew.sh)", "brew install go"),
            ("snap", "sudo snap install go --classic"),
        ],
        variables: "GO",
        version_argument: "version",
    },
    runtime: &Node,
};
