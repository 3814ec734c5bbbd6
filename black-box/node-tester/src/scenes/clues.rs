//! Clues about the cause of a failure that the lab's models cannot provide: warnings, a stray or misspelt message, a
//! very long timer, blocked goroutines, and the log.

use std::collections::BTreeSet;

use super::Event;
use crate::{
    SECOND_NS, advice,
    explain::{format_body, quote_line},
    language::Language,
    message::{Message, abbreviate},
    rulebook::{FIRST_CLIENT, ONE_REPLY, Rule},
    run::LOG_END_LINES,
    traceback::Blocked,
    translate,
    workloads::shared_rules::REPLY,
};

/// A timer with at least this delay is suspicious, because no scene waits that long for a message.
const DISTANT_NS: u64 = 10 * SECOND_NS;

/// The state at the end of a failed scene, which is searched for clues.
pub(super) struct Ending<'a> {
    pub(super) transcript: &'a [(u64, Event)],
    /// The names of the nodes.
    pub(super) names: &'a [String],
    /// The name of the node under test.
    pub(super) name: &'a str,
    /// The message types of the lab's protocol, without the replies that only add `_ok`.
    pub(super) message_types: &'a [&'a str],
    /// The blocked goroutines that may explain the failure; `None` unless the program is written in Go.
    pub(super) blocked: Option<Vec<Blocked>>,
    /// True if the script's last wait for a message timed out.
    pub(super) has_timed_out: bool,
    /// The delay with which the node has set its next timer.
    pub(super) timer_delay_ns: Option<u64>,
    pub(super) language: Language,
}

impl Ending<'_> {
    /// A paragraph for each clue.
    pub(super) fn clues(&self, rule: Rule) -> Vec<String> {
        // A warning from the library is the most reliable clue, so guesses are only added if there is no warning.
        let mut clues = advice::explain_warnings(self.log(), self.language);
        if clues.is_empty() && [REPLY.name, ONE_REPLY.name].contains(&rule.name) {
            clues.extend(self.stray_reply());
        }
        if self.has_timed_out && clues.is_empty() {
            clues.extend(self.other_message().into_iter().chain(self.distant_timer()));
        }

        let blocked =
            self.blocked.as_ref().and_then(|all| Blocked::explain(all, self.name, self.language));
        blocked.into_iter().chain(clues).chain(self.log_end()).collect()
    }

    /// After a crash on a peer's reply, quotes the node's request. A peer copies fields from the request, so the
    /// mistake may be there.
    pub(super) fn answered_message(&self) -> Option<String> {
        let Event::Received(reply) = self.events().next_back()? else { return None };
        if !self.names.contains(&reply.src) {
            return None;
        }
        let kind = reply.kind().strip_suffix("_ok")?;
        let request = self.events().rev().find_map(|event| match event {
            Event::Sent(sent) if sent.dest == reply.src && sent.kind() == kind => Some(sent),
            _ => None,
        })?;
        let peer = &reply.src;
        let body = quote_line(&format_body(&request.body));

        // A field that the peer could not find in the request is null in the reply.
        let repeated = reply.body.as_object()?;
        let sent = request.body.as_object()?;
        let mut missing =
            repeated.iter().filter(|(name, value)| value.is_null() && !sent.contains_key(*name));
        let misspelt = missing.find_map(|(name, _)| {
            Some((name, sent.keys().find(|field| advice::is_misspelling(field, name))?))
        });
        if let Some((name, field)) = misspelt {
            return Some(translate!(
                self.language,
                "The mistake is in an earlier message. {peer} copies the field `{name}` from your `{kind}`, but you \
                 called it `{field}`:\n{body}\nWhere you send `{kind}`, change `{field}` to `{name}`.",
                "L'erreur se trouve dans un message précédent. {peer} reprend le champ `{name}` de votre `{kind}`, \
                 mais vous l'avez nommé `{field}` :\n{body}\nLà où vous envoyez `{kind}`, remplacez `{field}` par \
                 `{name}`."
            ));
        }

        Some(translate!(
            self.language,
            "That message is a reply. Check the fields of the last `{kind}` that you sent to {peer}:\n{body}",
            "Ce message est une réponse. Vérifiez les champs de votre dernier `{kind}` envoyé à {peer} :\n{body}"
        ))
    }

    /// Finds an unanswered request, and a misaddressed message that was probably meant as its reply.
    fn find_stray_reply(&self) -> Option<(&Message, &Message)> {
        let is_client = |name: &str| name.starts_with('c') && name != FIRST_CLIENT;
        let mut open = Vec::<&Message>::new();
        let mut asked = BTreeSet::new();
        let mut stray = None;
        for event in self.events() {
            match event {
                Event::Received(request) if is_client(&request.src) => {
                    asked.insert((&request.src, request.body["msg_id"].as_u64()?));
                    open.push(request);
                }
                Event::Sent(sent) if is_client(&sent.dest) => {
                    let msg_id = sent.in_reply_to();
                    let has_id = |request: &&Message| request.body["msg_id"].as_u64() == msg_id;
                    let answered =
                        open.iter().position(|request| has_id(request) && request.src == sent.dest);
                    if let Some(own) = answered {
                        open.remove(own);
                    } else if msg_id.is_some_and(|msg_id| asked.contains(&(&sent.dest, msg_id))) {
                        // A second reply to this client may have been meant for another client with the same `msg_id`.
                        if let Some(request) = open.iter().copied().rfind(has_id) {
                            stray = Some((request, sent));
                        }
                    } else {
                        stray = open.last().map(|request| (*request, sent));
                    }
                }
                _ => {}
            }
        }
        stray.filter(|(request, _)| open.contains(request))
    }

    /// Points out a reply with a wrong `dest` or `in_reply_to`.
    fn stray_reply(&self) -> Option<String> {
        let (request, sent) = self.find_stray_reply()?;
        let client = &request.src;
        let kind = request.kind();
        let msg_id = &request.body["msg_id"];
        let dest = abbreviate(&sent.dest.as_str().into(), 40);
        let body = abbreviate(&sent.body, 100);
        Some(if sent.dest == *client {
            translate!(
                self.language,
                "You sent {body}. {client} ignored that message: the reply to its `{kind}` request needs \
                 \"in_reply_to\": {msg_id}.",
                "Vous avez envoyé {body}. {client} l'a ignoré : la réponse à sa requête `{kind}` doit contenir \
                 \"in_reply_to\": {msg_id}."
            )
        } else {
            translate!(
                self.language,
                "You sent {body} to {dest}, but the `{kind}` request had come from {client}.",
                "Vous avez envoyé {body} à {dest}, mais la requête `{kind}` venait de {client}."
            )
        })
    }

    fn events(&self) -> impl DoubleEndedIterator<Item = &Event> {
        self.transcript.iter().map(|(_, event)| event)
    }

    fn log(&self) -> impl Iterator<Item = &String> {
        self.events()
            .filter_map(|event| if let Event::Logged(line) = event { Some(line) } else { None })
    }

    fn log_end(&self) -> Option<String> {
        let own = self.log().filter(|line| !advice::is_warning(line));
        let log: Vec<&String> = own.collect();
        if log.is_empty() {
            return None;
        }

        let end =
            log[log.len().saturating_sub(LOG_END_LINES)..].iter().map(|line| quote_line(line));
        let end = end.collect::<Vec<_>>().join("\n");
        Some(translate!(
            self.language,
            "The end of your log:\n{end}",
            "La fin de votre sortie d'erreur :\n{end}"
        ))
    }

    /// True if the lab's protocol has this type of message.
    fn is_in_protocol(&self, kind: &str) -> bool {
        self.message_types.contains(&kind.strip_suffix("_ok").unwrap_or(kind))
    }

    /// Points out a message to a peer that resembles the message that the script waited for.
    fn other_message(&self) -> Option<String> {
        let sentence = self.events().rev().find_map(|event| match event {
            Event::Told(sentence) => Some(sentence),
            _ => None,
        })?;

        // The last sentence of the story names the expected message types in backticks.
        let wanted: Vec<&str> = sentence.split('`').skip(1).step_by(2).collect();
        // Only consider messages since the last restart, because earlier ones say nothing about what the node sends
        // now.
        let since_start =
            self.events().rev().take_while(|event| !matches!(event, Event::Started(_)));
        let to_peers = since_start.filter_map(|event| match event {
            Event::Sent(message) if self.names.contains(&message.dest) => Some(message),
            _ => None,
        });
        let sent: Vec<&Message> = to_peers.collect();

        let kinds: BTreeSet<&str> = sent.iter().map(|message| message.kind()).collect();
        let mut missing = wanted.iter().filter(|name| !kinds.contains(**name));
        let misspelt = missing.find_map(|name| {
            let mut unknown =
                kinds.iter().filter(|kind| !wanted.contains(kind) && !self.is_in_protocol(kind));
            let similar = unknown.find(|kind| advice::is_misspelling(kind, name))?;
            Some((name, similar))
        });
        if let Some((name, kind)) = misspelt {
            return Some(translate!(
                self.language,
                "You sent `{kind}`. Did you mean `{name}`?",
                "Vous avez envoyé `{kind}`. Vouliez-vous dire `{name}` ?"
            ));
        }

        let closest = sent.iter().find(|message| wanted.contains(&message.kind()))?;
        let dest = &closest.dest;
        let body = quote_line(&format_body(&closest.body));
        let is_closest =
            |event: &Event| matches!(event, Event::Sent(message) if message == *closest);
        let (sent_ns, _) = self.transcript.iter().rfind(|(_, event)| is_closest(event))?;
        let (end_ns, _) = self.transcript.last()?;
        let age = crate::explain::format_time(end_ns - sent_ns);
        Some(translate!(
            self.language,
            "For comparison, you did send this to {dest}:\n{body}\nThat was {age} before the failure.",
            "À titre de comparaison, vous avez bien envoyé ceci à {dest} :\n{body}\nC'était {age} avant l'échec."
        ))
    }

    /// Points out a timer whose delay was probably given in milliseconds instead of seconds.
    fn distant_timer(&self) -> Option<String> {
        // Go programs cannot make this mistake, because their durations carry a unit.
        if self.blocked.is_some() {
            return None;
        }
        let delay_ns = self.timer_delay_ns?;
        if delay_ns < DISTANT_NS {
            return None;
        }

        let seconds = (delay_ns + SECOND_NS / 2) / SECOND_NS;
        Some(translate!(
            self.language,
            "Your next timer was set to {seconds} seconds. Did you mean milliseconds? The library takes delays in \
             seconds.",
            "Votre prochain minuteur était réglé sur {seconds} secondes. Pensiez-vous à des millisecondes ? La \
             bibliothèque attend des délais en secondes."
        ))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::{Ending, Event, Language, Message};

    /// The clue for a node that has sent one type of message, in a story that ends by naming another type.
    fn clue(sent: &str, wanted: &str) -> Option<String> {
        Ending {
            transcript: &[
                (0, Event::Sent(Message::new("n0", "n1", json!({ "type": sent })))),
                (0, Event::Told(format!("You sent no `{wanted}`."))),
            ],
            names: &["n0".to_owned(), "n1".to_owned()],
            name: "n0",
            message_types: &["append", "appended", "get", "set"],
            blocked: None,
            has_timed_out: true,
            timer_delay_ns: None,
            language: Language::English,
        }
        .other_message()
    }

    #[test]
    fn a_valid_message_type_is_never_reported_as_a_misspelling_of_another() {
        for (sent, wanted) in [("appended", "append"), ("get", "set"), ("get_ok", "set_ok")] {
            assert_eq!(clue(sent, wanted), None, "{sent}");
        }
        let misspelt = clue("apend", "append");
        assert_eq!(misspelt.as_deref(), Some("You sent `apend`. Did you mean `append`?"));
    }
}
