//! Finds the programs for the processes of a [`System`]. If the learner's folder contains a worker, a bank or a store,
//! that file runs. Otherwise our own version runs.

use std::{collections::BTreeMap, fs, path::Path};

use labs::{CodeLanguage, Lab, System, Version};
use node_tester::language::Language;
use projects::Server;

use crate::{CourseResult, LearnerFolder, Sources, compose::choose_comments, queue_clients};

/// In Go, the producer and the worker of a project are options of this program.
const GO_CLIENT: &str = "client.go";

impl LearnerFolder {
    /// The system of its lab, or the default one if no lab can be found.
    #[must_use]
    pub fn lab_system(&self) -> System {
        self.lab(None, Language::English).map(|lab| lab.system.clone()).unwrap_or_default()
    }

    /// The program of each node, and then of each client.
    ///
    /// # Errors
    /// If a program or its interpreter is missing, or a program does not compile.
    pub fn load_system(&self, system: &System, language: Language) -> CourseResult<Vec<Server>> {
        let mut loaded = BTreeMap::from([(None, self.load_server(language)?.0)]);
        let of_nodes = system.nodes.iter().map(|node| node.supplied.as_deref());
        let mut servers = Vec::new();
        for supplied in of_nodes.chain(system.clients().map(|(_, program)| Some(program))) {
            if let Some(name) = supplied
                && !loaded.contains_key(&supplied)
            {
                loaded.insert(supplied, self.load_supplied(name, language)?);
            }
            let server = &loaded[&supplied];
            if let Some(errors) = server.program().explain_compiler_errors(language) {
                return Err(errors.into());
            }
            servers.push(server.clone());
        }
        Ok(servers)
    }

    /// Prefers the learner's language, whose interpreter is certainly installed.
    fn load_supplied(&self, name: &str, language: Language) -> CourseResult<Server> {
        let own = self.code_language();
        let mut codes = CodeLanguage::ALL;
        codes.sort_by_key(|code| Some(*code) != own);
        let is_client_of_lab = self.project(None).is_none() && Lab::named(name).is_none();
        let place = if is_client_of_lab { "clients/" } else { "" };
        let in_go = self.project(None).map(|_| vec![GO_CLIENT.to_owned(), format!("--{name}")]);
        let mut commands = codes
            .iter()
            .map(|code| vec![format!("{place}{name}.{}", code.extension())])
            .chain(in_go);
        let is_program = |file: &str| {
            let path = self.file(file);
            // A Go file without its own `main` function is part of the learner's program.
            let is_apart =
                || fs::read_to_string(&path).is_ok_and(|source| source.contains("func main("));
            path.is_file() && (!process_runner::go::is_source(Path::new(file)) || is_apart())
        };
        if let Some(command) = commands.find(|command| is_program(&command[0])) {
            return Ok(Server::new(&command, self.path())?);
        }
        let mut first_error = None;
        for files in codes.into_iter().filter_map(|code| self.supplied_files(name, code, language))
        {
            match Server::from_files(&files, None) {
                Ok(server) => return Ok(server),
                Err(error) => first_error = first_error.or(Some(error)),
            }
        }
        Err(first_error.unwrap_or_else(|| format!("There is no program {name}.")).into())
    }

    /// Our files for a program, beginning with the one that is started. `None` if we have none in this language.
    fn supplied_files(
        &self,
        name: &str,
        code: CodeLanguage,
        language: Language,
    ) -> Option<Vec<(String, String)>> {
        let mut files = if let Some(project) = self.project(None) {
            project.starter_files(code, language)
        } else if let Some(lab) = Lab::named(name) {
            let files = Sources::of_lab(lab, code, Version::Solution, language).ok()?.files();
            return files
                .into_iter()
                .map(|(name, bytes)| Some((name, String::from_utf8(bytes).ok()?)))
                .collect();
        } else {
            let all =
                queue_clients::programs(code).into_iter().chain(code.companions().iter().copied());
            all.map(|(path, text)| (path.replace("clients/", ""), choose_comments(text, language)))
                .collect()
        };
        let main = format!("{name}.{}", code.extension());
        let position = files.iter().position(|(file, _)| *file == main)?;
        files.swap(0, position);
        Some(files)
    }
}
