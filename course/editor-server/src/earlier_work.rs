//! Finds the learner's work when `archipel learn` is started in a different folder than before.
//!
//! The candidates are the folders that the learner's progress lists. A request names only a lab, so a page cannot lead
//! the server to any other folder.

use folder::LearnerFolder;
use lab_check::CourseProgress;
use serde_json::Value;

use crate::folders::Workspace;

/// Another workspace, which the page can offer to the learner.
#[derive(Debug)]
pub(crate) struct EarlierWork {
    pub(crate) workspace: Workspace,
    /// False if the workspace contains other labs, but not the requested lab.
    pub(crate) has_program: bool,
}

/// The most recent other workspace that contains the requested program. If there is none and the current workspace is
/// empty, the learner is offered the most recently used workspace, because most labs continue an earlier lab.
pub(crate) fn find(
    current: &Workspace,
    progress: &CourseProgress,
    request: &Value,
) -> Option<EarlierWork> {
    let own_folder = current.find(request).ok();
    let has_other_program = |workspace: &Workspace| {
        let Ok(folder) = workspace.find(request) else { return false };
        folder.given().is_file() && Some(&folder) != own_folder.as_ref()
    };
    if let Some(workspace) = recent_workspaces(progress).find(has_other_program) {
        return Some(EarlierWork { workspace, has_program: true });
    }
    let workspace = last_used_instead_of(current, progress)?;
    Some(EarlierWork { workspace, has_program: false })
}

/// The workspace that was used last, if the current one contains no lab.
pub(crate) fn last_used_instead_of(
    current: &Workspace,
    progress: &CourseProgress,
) -> Option<Workspace> {
    if current.has_labs() {
        return None;
    }
    recent_workspaces(progress).find(|workspace| workspace.root != current.root)
}

fn recent_workspaces(progress: &CourseProgress) -> impl Iterator<Item = Workspace> {
    let folders = progress.recent_folders().into_iter();
    folders.filter(|folder| LearnerFolder::new(folder).has_lab_file()).map(Workspace::at)
}
