//! [`ServeError`]: why a node could not start, or has stopped.

use std::{
    fmt, io,
    net::SocketAddr,
    path::{Path, PathBuf},
};

use node_tester::{language::Language, translate, turn::Misbehaviour};

/// Why a node could not start, or has stopped. It is displayed as sentences, which are not escaped.
#[derive(Debug)]
pub enum ServeError {
    /// The names of the nodes are not valid.
    Names(String),
    /// A port cannot be opened.
    Listen {
        /// Its address.
        address: SocketAddr,
        /// The error of the system.
        error: io::Error,
    },
    /// The data folder cannot be opened.
    Folder {
        /// The folder.
        path: PathBuf,
        /// The error of the system.
        error: io::Error,
    },
    /// Another process has locked this data folder.
    FolderInUse(PathBuf),
    /// The file is not the disk of this node.
    OtherDisk {
        /// The file.
        path: PathBuf,
        /// The node whose disk it is, if it is a disk at all.
        owner: Option<String>,
    },
    /// A record that was flushed has a wrong checksum.
    Damaged {
        /// The file.
        path: PathBuf,
        /// The offset of the record in bytes.
        offset: usize,
    },
    /// The disk has failed while the node ran.
    Disk {
        /// The file.
        path: PathBuf,
        /// The error of the system.
        error: io::Error,
    },
    /// The program has ended, or has broken the protocol.
    Program(Misbehaviour),
}

impl ServeError {
    /// What has happened and what to do next, in sentences that are not escaped.
    #[must_use]
    pub fn explain(&self, language: Language) -> String {
        match self {
            Self::Names(sentence) => sentence.clone(),
            Self::Listen { address, error } => {
                let advice = language.choose([
                    host_io::listen_advice(error),
                    "Vérifiez l'adresse. Si le port est pris ou réservé, choisissez-en un \
                     autre.",
                ]);
                translate!(
                    language,
                    "The node cannot listen on {address}: {error}. {advice}",
                    "Le nœud ne peut pas écouter sur {address} : {error}. {advice}"
                )
            }
            Self::Folder { path, error } => {
                let path = path.display();
                translate!(
                    language,
                    "The data folder {path} cannot be used: {error}.",
                    "Le dossier de données {path} est inutilisable : {error}."
                )
            }
            Self::FolderInUse(path) => {
                let path = path.display();
                translate!(
                    language,
                    "Another process uses the data folder {path}. Give each node its own --dir.",
                    "Un autre processus utilise le dossier de données {path}. Donnez à chaque \
                     nœud son propre --dir."
                )
            }
            Self::OtherDisk { path, owner: Some(owner) } => {
                let path = path.display();
                translate!(
                    language,
                    "{path} belongs to the node {owner}. Give each node its own --dir.",
                    "{path} appartient au nœud {owner}. Donnez à chaque nœud son propre --dir."
                )
            }
            Self::OtherDisk { path, owner: None } => {
                let path = path.display();
                translate!(
                    language,
                    "{path} is not a disk of `archipel lab serve`. Choose another --dir.",
                    "{path} n'est pas un disque d'`archipel lab serve`. Changez de --dir."
                )
            }
            Self::Disk { path, error } => {
                let path = path.display();
                translate!(
                    language,
                    "The node has stopped, because its disk {path} has failed: {error}.",
                    "Le nœud s'est arrêté, car son disque {path} est en panne : {error}."
                )
            }
            Self::Damaged { path, offset } => explain_damage(path, *offset, language),
            Self::Program(misbehaviour) => explain_misbehaviour(misbehaviour, language),
        }
    }
}

fn explain_damage(path: &Path, offset: usize, language: Language) -> String {
    let path = path.display();
    translate!(
        language,
        "{path} is damaged: the record at byte {offset} was flushed, but its \
         checksum is wrong. Do not remove the file or replace it with an older \
         copy: the node would forget its votes and the writes that it acknowledged, \
         and the cluster could lose these writes. Leave this node stopped and read \
         the data from the others. Then start all nodes again with empty folders.",
        "{path} est endommagé : l'enregistrement à l'octet {offset} a bien été \
         écrit, mais sa somme de contrôle est fausse. Ne supprimez pas ce fichier, \
         et ne le remplacez pas par une ancienne copie : le nœud oublierait ses \
         votes et les écritures qu'il a confirmées, et le cluster pourrait les \
         perdre. Laissez ce nœud arrêté, et lisez les données sur les autres. \
         Relancez ensuite tous les nœuds avec des dossiers vides."
    )
}

fn explain_misbehaviour(misbehaviour: &Misbehaviour, language: Language) -> String {
    let Misbehaviour { sentence, last_input, log_end, traceback: None, .. } = misbehaviour else {
        return misbehaviour.explain(language);
    };
    let mut lines = vec![sentence.clone()];
    lines.extend(last_input.iter().map(|input| {
        translate!(language, "Its last input was: {input}", "Sa dernière entrée : {input}")
    }));
    let heading = language.choose(["Its log ends with:", "Son log se termine par :"]);
    lines.extend(log_end.first().map(|_| heading.to_owned()));
    lines.extend(log_end.iter().map(|line| format!("  {line}")));
    lines.join("\n")
}

impl fmt::Display for ServeError {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.explain(Language::English))
    }
}

impl std::error::Error for ServeError {}
