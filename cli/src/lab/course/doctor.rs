//! `archipel lab doctor`: checks this machine's prerequisites for the labs, the projects and Compose.

use std::{collections::BTreeSet, env, fs, path::Path, process::Stdio, time::Duration};

use clap::Args;
use command::{
    exit::{CommandResult, Exit},
    invocation::adapt,
    table::{escape_line, print_json},
};
use folder::{LearnerFolder, Sources, compose::linux_program};
use labs::CodeLanguage;
use node_tester::{language::Language, translate};
use process_runner::Toolchain;
use serde_json::{Value, json};

use super::LanguageOption;

/// While Docker Desktop starts, its commands do not return.
const TIMEOUT: Duration = Duration::from_secs(20);

/// Check which tools are installed for the labs, the projects and Docker Compose, and explain how to install the rest.
///
/// The exit code is 1 if the labs cannot run in any of Python, TypeScript and Go. Nothing is installed or changed.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  archipel lab doctor
  archipel lab doctor --json")]
pub(crate) struct DoctorOptions {
    /// Print JSON.
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    language: LanguageOption,
}

/// The name of a requirement, and either what was found or what to do.
type Finding = (&'static str, Result<String, String>);

pub(in crate::lab) fn run(options: &DoctorOptions) -> CommandResult {
    let language = options.language.get();
    let labs = CodeLanguage::ALL.map(|code_language| interpreter(code_language, language));
    let release = fs::read_to_string("/etc/os-release").unwrap_or_default();
    let system = System::of(env::consts::OS, &release);
    let compose = command::block_on(async { Ok(for_compose(system, language).await) })?;
    let packages = command::block_on(async { Ok(packages(language).await) })?;
    let runs_labs = labs.iter().any(|(_, result)| result.is_ok());
    if options.json {
        print_json(
            &json!({ "labs": to_json(&labs), "projects": to_json(&packages), "compose": to_json(&compose) }),
        );
    } else {
        let titles = [
            [
                "For the labs, one of these is enough:",
                "Pour les TP, un seul de ces langages suffit :",
            ],
            ["\nTo deploy a lab with Compose:", "\nPour déployer un TP avec Compose :"],
            [
                "\nFor the chat project, you need the package for your language:",
                "\nPour le projet du chat, il faut le paquet de votre langage :",
            ],
        ];
        for (title, findings) in titles.into_iter().zip([&labs[..], &compose, &packages]) {
            println!("{}", language.choose(title));
            for (name, result) in findings {
                print(name, result, language);
            }
        }
        println!("\n{}", adapt(&next_step(&labs, language)));
    }
    Ok(if runs_labs { Exit::Success } else { Exit::Missing })
}

fn print(name: &str, result: &Result<String, String>, language: Language) {
    let (state, text) = match result {
        Ok(found) => ("ok", found),
        Err(advice) => (language.choose(["missing", "absent"]), advice),
    };
    println!("  {state:<8} {name:<11} {}", escape_line(&adapt(text)));
}

fn to_json(findings: &[Finding]) -> Value {
    let object = |(name, result): &Finding| match result {
        Ok(found) => json!({ "name": name, "ok": true, "found": found }),
        Err(advice) => json!({ "name": name, "ok": false, "advice": advice }),
    };
    findings.iter().map(object).collect()
}

fn next_step(labs: &[Finding], language: Language) -> String {
    let Some(flag) =
        labs.iter().find(|(_, result)| result.is_ok()).map(|(name, _)| name.to_lowercase())
    else {
        return translate!(
            language,
            "The labs cannot run in this terminal yet.",
            "Les TP ne peuvent pas encore tourner dans ce terminal."
        );
    };
    translate!(
        language,
        "You can begin:  archipel lab new echo --{flag}",
        "Vous pouvez commencer :  archipel lab new echo --{flag}"
    )
}

/// Loads an empty program, so that the result is that of `archipel lab check`.
fn interpreter(code_language: CodeLanguage, language: Language) -> Finding {
    let toolchain = Toolchain::of(code_language);
    let program = Sources::new(code_language, String::new()).load(language).map_err(String::from);
    let found = program.and_then(|program| match program.interpreter_version() {
        Some((major, minor)) => Ok(format!("{} {major}.{minor}", toolchain.interpreter_name)),
        None => Err(process_runner::installation_advice(toolchain, language)),
    });
    (code_language.name(), found)
}

/// The packages that the projects use, as a program in the current folder would find them.
async fn packages(language: Language) -> Vec<Finding> {
    let mut findings = Vec::new();
    for toolchain in Toolchain::all() {
        let interpreter = LearnerFolder::new(".").local_interpreter(toolchain);
        let interpreter = interpreter
            .or_else(|| process_runner::find_on_path(Path::new(toolchain.command)))
            .unwrap_or_default();
        let used =
            projects::projects().iter().flat_map(|project| project.packages(toolchain.language));
        for package in used.collect::<BTreeSet<_>>() {
            let [option, code] = toolchain.package_probe;
            let result = match first_line(
                &interpreter.to_string_lossy(),
                &[option, &code.replace("{}", package)],
            )
            .await
            {
                Ok(_) => Ok(toolchain.language.name().to_owned()),
                Err(_) => Err(lab_check::package_advice(package, toolchain.language, language)),
            };
            findings.push((package.as_str(), result));
        }
    }
    findings
}

async fn for_compose(system: System, language: Language) -> Vec<Finding> {
    let install = |how: &str| translate!(language, "Install it: {how}", "Pour l'installer : {how}");
    let docker = first_line("docker", &["--version"]).await.map_err(|_| install(system.docker));
    let mut findings = vec![("Docker", docker.clone())];
    if docker.is_ok() {
        let engine = first_line("docker", &["ps", "--quiet"]).await;
        let responds = language.choose(["It responds.", "Il répond."]).to_owned();
        let engine = engine.map_err(|error| engine_advice(&error, system, language));
        findings.push(("Engine", engine.map(|_| responds)));
        let compose = first_line("docker", &["compose", "version"]).await;
        findings.push(("Compose", compose.map_err(|_| install(system.docker))));
    }
    let curl = first_line("curl", &["--version"]).await.map_err(|_| install(system.curl));
    findings.push(("curl", curl.map(|line| line.split(' ').take(2).collect::<Vec<_>>().join(" "))));
    let program = linux_program().map(|path| path.display().to_string()).ok_or_else(|| {
        translate!(
            language,
            "Containers need archipel for Linux. A wheel or an npm package includes it: see `archipel docs install`.",
            "Les conteneurs ont besoin d'archipel pour Linux. Un paquet wheel ou npm le contient : voyez `archipel \
             docs install`."
        )
    });
    findings.push(("archipel", program));
    findings
}

fn engine_advice(error: &str, system: System, language: Language) -> String {
    if system.has_docker_desktop {
        translate!(
            language,
            "Open Docker Desktop, and wait until it has started.",
            "Ouvrez Docker Desktop, et attendez qu'il ait démarré."
        )
    } else if error.contains("permission denied") {
        translate!(
            language,
            "You lack permission to use Docker. Run `sudo usermod -aG docker $USER`, and log in again.",
            "Vous n'avez pas le droit d'utiliser Docker. Lancez `sudo usermod -aG docker $USER`, puis rouvrez votre \
             session."
        )
    } else {
        translate!(
            language,
            "Start Docker: `sudo systemctl start docker`, or open Docker Desktop.",
            "Démarrez Docker : `sudo systemctl start docker`, ou ouvrez Docker Desktop."
        )
    }
}

/// The first line that a program prints, or its error output if it fails.
async fn first_line(program: &str, arguments: &[&str]) -> Result<String, String> {
    let mut command = tokio::process::Command::new(program);
    command.args(arguments).stdin(Stdio::null()).kill_on_drop(true);
    let output = tokio::time::timeout(TIMEOUT, command.output()).await;
    let output = output.map_err(|error| error.to_string())?.map_err(|error| error.to_string())?;
    if !output.status.success() {
        return Err(String::from_utf8_lossy(&output.stderr).into_owned());
    }
    Ok(String::from_utf8_lossy(&output.stdout).lines().next().unwrap_or_default().to_owned())
}

/// How programs are installed on an operating system.
#[derive(Clone, Copy)]
struct System {
    /// Installs Docker with Compose 2.
    docker: &'static str,
    curl: &'static str,
    has_docker_desktop: bool,
}

impl System {
    /// `release` is the text of `/etc/os-release`.
    fn of(os: &str, release: &str) -> Self {
        const INSTRUCTIONS: &str = "https://docs.docker.com/engine/install/";
        const APT_CURL: &str = "`sudo apt install curl`";
        let field = |name: &str| {
            let value = release.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix('='));
            value.unwrap_or_default().trim_matches('"')
        };
        let is =
            |name: &str| field("ID") == name || field("ID_LIKE").split(' ').any(|id| id == name);
        // Before version 13, Debian has only Compose 1.
        let is_old = field("VERSION_ID").parse::<u32>().is_ok_and(|version| version < 13);
        let (docker, curl) = match os {
            "windows" => ("`winget install Docker.DockerDesktop`", "`winget install cURL.cURL`"),
            "macos" => ("`brew install --cask docker-desktop`", "`brew install curl`"),
            _ if is("ubuntu") => ("`sudo apt install docker.io docker-compose-v2`", APT_CURL),
            _ if is("debian") && is_old => (INSTRUCTIONS, APT_CURL),
            _ if is("debian") => ("`sudo apt install docker.io docker-compose`", APT_CURL),
            _ if field("ID") == "fedora" => {
                ("`sudo dnf install moby-engine docker-compose`", "`sudo dnf install curl`")
            }
            _ if is("arch") => ("`sudo pacman -S docker docker-compose`", "`sudo pacman -S curl`"),
            _ => (INSTRUCTIONS, "https://curl.se/download.html"),
        };
        Self { docker, curl, has_docker_desktop: matches!(os, "windows" | "macos") }
    }
}

#[cfg(test)]
mod tests {
    use super::System;

    #[test]
    fn each_operating_system_gets_its_own_docker_installation_advice() {
        for (os, release, expected) in [
            ("windows", "", "winget"),
            ("macos", "", "brew"),
            ("linux", "ID=linuxmint\nID_LIKE=\"ubuntu debian\"\n", "docker-compose-v2"),
            ("linux", "VERSION_ID=\"13\"\nID=debian\n", "docker.io docker-compose`"),
            ("linux", "VERSION_ID=\"12\"\nID=debian\n", "https://"),
            ("linux", "ID=fedora\n", "dnf"),
            ("linux", "", "https://"),
        ] {
            assert!(System::of(os, release).docker.contains(expected), "{os} {release}");
        }
    }
}
