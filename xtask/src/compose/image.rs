//! Builds the images of `deploy/Dockerfile`.
//!
//! By default nothing is pulled: this machine's Cargo builds the programs, and a folder with them replaces the build
//! stage. If the engine does not support named contexts, it gets only the final stage of the Dockerfile.

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
};

use super::{ProgramSource, engine::Engine};
use crate::{release, succeed::succeed};

const DOCKERFILE: &str = "deploy/Dockerfile";

/// An image, and its stages in the Dockerfile.
pub(super) struct Image {
    /// Its name in the compose files.
    name: &'static str,
    /// The start of its final stage.
    stage: &'static str,
    /// The stage that builds its programs.
    builder: &'static str,
    /// Its programs, below the folder for programs.
    programs: &'static [&'static str],
}

/// The program itself.
pub(super) const PROGRAM: Image =
    Image { name: "archipel", stage: "FROM scratch\n", builder: "build", programs: &["archipel"] };

/// A producer and a worker for the work queue.
pub(super) const EXAMPLES: Image = Image {
    name: "archipel-examples",
    stage: "FROM scratch AS examples\n",
    builder: "build-examples",
    programs: &["examples/producer", "examples/worker"],
};

/// Builds an image.
///
/// # Errors
/// If its programs or the image cannot be built.
pub(super) fn build(
    root: &Path,
    engine: &Engine,
    built: ProgramSource,
    image: &Image,
) -> Result<(), String> {
    let mut docker = Command::new("docker");
    docker.current_dir(root);
    let target = image.stage.trim_end().split(" AS ").nth(1);
    let target = target.map(|name| format!("--target={name}"));
    if built == ProgramSource::DockerBuild {
        docker.args(["build", "--tag", image.name, "--file", DOCKERFILE]).args(target);
        return succeed(docker.arg("."));
    }
    let folder = stage(root, image)?;
    if engine.has_named_contexts {
        let context = format!("{}={}", image.builder, folder.display());
        docker.args(["buildx", "build", "--load", "--tag", image.name, "--file", DOCKERFILE]);
        return succeed(docker.args(target).args(["--build-context", &context, "."]));
    }
    let text = read(&root.join(DOCKERFILE))?;
    let alone = folder.join("Dockerfile");
    fs::write(&alone, stage_alone(&text, image))
        .map_err(|error| format!("{}: {error}", alone.display()))?;
    succeed(docker.env("DOCKER_BUILDKIT", "0").args(["build", "--tag", image.name]).arg(&folder))
}

/// Creates a folder with the result of the build stage: the programs, the bill of materials, and a folder for data.
fn stage(root: &Path, image: &Image) -> Result<PathBuf, String> {
    let folder = crate::target_folder(root).join("image").join(image.name);
    let wrong = |error| format!("{}: {error}", folder.display());
    fs::create_dir_all(folder.join("data")).map_err(wrong)?;
    let built = release::program(root)?;
    for program in image.programs.iter().map(|path| built.with_file_name(path)) {
        let name = program.file_name().expect("a program has a name");
        fs::copy(&program, folder.join(name)).map_err(wrong)?;
    }
    crate::bom::write(root, &folder)?;
    Ok(folder)
}

/// The final stage of an image, changed to copy from the build folder.
fn stage_alone(dockerfile: &str, image: &Image) -> String {
    let at = dockerfile.find(image.stage).unwrap_or_default();
    let text = &dockerfile[at..];
    let end = text.find("\n\nFROM ").unwrap_or(text.len());
    text[..end].replace(&format!("--from={} ", image.builder), "")
}

fn read(path: &Path) -> Result<String, String> {
    fs::read_to_string(path).map_err(|error| format!("{}: {error}", path.display()))
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::{DOCKERFILE, EXAMPLES, PROGRAM, read, stage_alone};

    #[test]
    fn the_dockerfile_stage_of_each_image_can_be_built_without_the_other_stages() {
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
        let dockerfile = read(&root.join(DOCKERFILE)).expect("there is a Dockerfile");
        for (image, copies) in
            [(PROGRAM, "\nCOPY /archipel "), (EXAMPLES, "\nCOPY /producer /worker ")]
        {
            let text = stage_alone(&dockerfile, &image);
            assert!(text.starts_with(image.stage), "{text}");
            assert!(text.contains(copies) && !text.contains("--from"), "{text}");
            assert_eq!(text.matches("FROM ").count(), 1, "{text}");
        }
    }
}
