//! The sentences for rule violations that need no placeholder values.

use engine::Stall;
use history_checker::{chat, queue};

use super::Texts;

/// A lack of progress.
pub(super) const fn stall(stall: Stall) -> Texts {
    match stall {
        Stall::NoService => &[
            "a majority of the nodes works, but clients get no answers",
            "une majorité des nœuds fonctionne, mais les clients n'obtiennent pas de réponse",
        ],
        Stall::NoElection => &[
            "a majority of the nodes works, but elects no leader",
            "une majorité des nœuds fonctionne, mais n'élit pas de leader",
        ],
        Stall::LeaderReplaced => {
            &["a healthy leader was replaced", "un leader en bon état a été remplacé"]
        }
        Stall::TransfersFail | Stall::NoSuccessor | Stall::OpenTransfer | Stall::TransferLost => {
            &["a leader cannot hand over its role", "un leader n'arrive pas à céder son rôle"]
        }
        Stall::Unstable => &[
            "all faults are repaired, but the nodes do not agree on a leader and on the members",
            "toutes les pannes sont réparées, mais les nœuds ne s'accordent pas sur un leader et sur les membres",
        ],
        Stall::MemberBehind => &[
            "all faults are repaired, but a node never gets the entries that it has missed",
            "toutes les pannes sont réparées, mais un nœud ne reçoit jamais les entrées qu'il a manquées",
        ],
        Stall::OpenCalls | Stall::OpenLargeCommand => &[
            "all faults are repaired, but a client never gets an answer",
            "toutes les pannes sont réparées, mais un client n'obtient jamais de réponse",
        ],
        Stall::NoAgreement => &[
            "all faults are repaired, but a client never gets an answer, or the nodes never agree",
            "toutes les pannes sont réparées, mais un client n'obtient jamais de réponse, ou les nœuds ne se mettent \
             jamais d'accord",
        ],
        Stall::MessageFlood => &[
            "the nodes send more and more messages, without end",
            "les nœuds envoient de plus en plus de messages, sans fin",
        ],
        Stall::FullLeaderStays => &[
            "a leader with a full disk does not hand over its role",
            "un leader dont le disque est plein ne cède pas son rôle",
        ],
    }
}

/// A broken rule of the work queue.
#[rustfmt::skip]
pub(super) const fn queue_rule(rule: queue::Rule) -> Texts {
    match rule {
        queue::Rule::NeverPut => &["a task was delivered before anybody had tried to put it",
            "une tâche a été livrée avant que quelqu'un n'essaie de la déposer"],
        queue::Rule::TokenReused => &["two deliveries have the same token, or tokens and times disagree",
            "deux livraisons ont le même jeton, ou les jetons contredisent les heures"],
        queue::Rule::TwoHolders => &["a task was delivered while another client held it",
            "une tâche a été livrée alors qu'un autre client la détenait"],
        queue::Rule::StaleAccepted => &["a request of a former holder was accepted",
            "la requête d'un ancien détenteur a été acceptée"],
        queue::Rule::LateAccepted => &["a request was accepted after the lease had run out",
            "une requête a été acceptée après l'expiration du bail"],
        queue::Rule::DeliveredAfterEnd => &["a task was delivered after it had been completed or deleted",
            "une tâche a été livrée alors qu'elle était terminée ou supprimée"],
        queue::Rule::TooManyAttempts => &["a task was delivered more often than allowed",
            "une tâche a été livrée plus souvent que permis"],
        queue::Rule::BuriedEarly => &["a task became a dead letter before its attempts were used up",
            "une tâche est devenue une lettre morte avant d'avoir épuisé ses tentatives"],
        queue::Rule::FailuresMiscounted => &["a task's failed attempts are counted wrongly",
            "les tentatives échouées d'une tâche sont mal comptées"],
        queue::Rule::WrongBackoff => &["a task's wait for the next attempt does not match its retry settings",
            "la pause avant la tentative suivante ne correspond pas aux réglages de la tâche"],
        queue::Rule::DeliveredEarly => &["a task was delivered before its delay had passed",
            "une tâche différée a été livrée trop tôt"],
        queue::Rule::DeliveredExpired => &["a task was delivered after its time to live",
            "une tâche a été livrée après sa durée de vie"],
        queue::Rule::OutOfOrder => &["a task was ready, but a task behind it was delivered first",
            "une tâche était prête, mais une autre, qui vient après elle, a été livrée"],
        queue::Rule::TookTooFew => &["a task was ready while a take got fewer tasks than it requested",
            "une tâche était prête, mais un worker en a reçu moins qu'il n'en demandait"],
        queue::Rule::PauseIgnored => &["a task was delivered while its queue was paused",
            "une tâche a été livrée alors que sa file était en pause"],
        queue::Rule::KeyNotBlocked => &["a task was accepted although another task blocked its deduplication key",
            "une tâche a été acceptée alors qu'une autre bloquait sa clé de déduplication"],
        queue::Rule::WrongDuplicate => &["a task's put was reported as a duplicate of a task with another key",
            "une tâche a été prise pour le doublon d'une autre, qui a une autre clé"],
        queue::Rule::DeadLetterLost => &["a task was a dead letter and disappeared",
            "une lettre morte a disparu"],
        queue::Rule::Lost => &["a task was accepted and never delivered",
            "une tâche a été acceptée, et jamais livrée"],
        queue::Rule::Unfinished => &["a task was accepted, and is neither completed nor a dead letter",
            "une tâche a été acceptée, et n'est ni terminée, ni une lettre morte"],
    }
}

/// A violated chat rule in French. The checker's own English text is already suitable for readers.
pub(super) const fn chat_rule_in_french(rule: chat::Rule) -> &'static str {
    match rule {
        chat::Rule::NeverPosted => {
            "un message s'est affiché alors que personne n'avait essayé de l'envoyer"
        }
        chat::Rule::TwoNumbers => "un message a deux numéros",
        chat::Rule::DuplicateNumber => "deux messages ont le même numéro",
        chat::Rule::MissingMessage => "il manque un message dans une page",
        chat::Rule::LostMessage => "un message confirmé par une réponse a été perdu",
        chat::Rule::DroppedEarly => "des messages ont été supprimés plus tôt que garanti",
        chat::Rule::ReplyFirst => "une réponse vient avant le message auquel elle répond",
        chat::Rule::TimeGoesBack => "un message plus récent a une heure plus ancienne",
        chat::Rule::OldText => "un message s'est affiché avec son texte d'avant une modification",
        chat::Rule::ForeignEdit => "un utilisateur a modifié le message d'un autre",
        chat::Rule::WrongPresence => {
            "les utilisateurs affichés comme présents ne sont pas ceux qui le sont"
        }
    }
}

/// A display error in French. The checker's own English text is already suitable for readers.
pub(super) const fn display_error_in_french(error: chat::DisplayError) -> &'static str {
    match error {
        chat::DisplayError::Repeated => "un utilisateur a vu deux fois le même message",
        chat::DisplayError::Skipped => {
            "des messages ont été sautés sans que l'utilisateur l'apprenne"
        }
        chat::DisplayError::Withheld => {
            "un utilisateur ne voit plus rien de nouveau, alors qu'il y a d'autres messages"
        }
    }
}
