//! Advice based on the learner's source code: which value is `undefined`, or which field is missing from a message.
//!
//! The code is searched as text rather than parsed, so each guess is also checked against the error or the message.

use serde_json::Value;

use super::is_misspelling;
use crate::{explanation::is_name_character, language::Language, translate};

/// The maximum number of context lines that are quoted above a line.
const ABOVE_LINES_MAX: usize = 8;

/// Line `number` of a program and the preceding lines of the same function, with their line numbers.
#[must_use]
pub fn lines_down_to(program: &str, number: usize) -> Vec<(usize, String)> {
    let lines: Vec<(usize, &str)> = (1..).zip(program.lines()).take(number).collect();
    let lines = &lines[lines.len().saturating_sub(ABOVE_LINES_MAX + 1)..];

    // The last line without indentation is taken as the start of the function.
    let is_outermost =
        |(_, line): &(usize, &str)| line.starts_with(|first: char| !first.is_whitespace());
    let lines = lines[lines.iter().rposition(is_outermost).unwrap_or_default()..].iter();
    let is_code = |(_, line): &&(usize, &str)| {
        !line.trim().is_empty()
            && !["#", "//", "\"\"\""].iter().any(|mark| line.trim().starts_with(mark))
    };
    lines.filter(is_code).map(|(number, line)| (*number, line.trim_end().to_owned())).collect()
}

/// The names that follow each `prefix` in a line.
fn names_after<'a>(line: &'a str, prefix: &'a str) -> impl Iterator<Item = &'a str> {
    let whole =
        line.match_indices(prefix).filter(|(at, _)| !line[..*at].ends_with(is_name_character));
    whole.filter_map(|(at, _)| {
        line[at + prefix.len()..].split(|letter| !is_name_character(letter)).next()
    })
}

/// Advice for TypeScript code that reads a field which is missing from the current message, or is elsewhere in it.
pub(super) fn for_wrong_field(
    lines: &[(usize, String)],
    input: &Value,
    language: Language,
) -> Option<String> {
    let body = input["body"].as_object()?;
    let advise = |(number, line): &(usize, String)| {
        let outside = ["message.", "request.", "reply.", "msg."].into_iter().find_map(|variable| {
            let is_misplaced = |name: &&str| body.contains_key(*name) && input.get(name).is_none();
            Some((variable, names_after(line, variable).find(is_misplaced)?))
        });
        if let Some((variable, name)) = outside {
            return Some(translate!(
                language,
                "In line {number}, `{variable}{name}` is `undefined`, because the fields of a message are in its \
                 body. Write `{variable}body.{name}`.",
                "À la ligne {number}, `{variable}{name}` vaut `undefined`, car les champs d'un message sont dans son \
                 corps. Écrivez `{variable}body.{name}`."
            ));
        }

        let name = names_after(line, "body.").find(|name| !body.contains_key(*name))?;
        Some(match body.keys().find(|field| is_misspelling(name, field)) {
            Some(similar) => translate!(
                language,
                "Line {number} reads `{name}`. The body has no such field, but it has `{similar}`.",
                "La ligne {number} lit `{name}`. Le corps n'a pas ce champ, mais il a `{similar}`."
            ),
            None => translate!(
                language,
                "Line {number} reads `{name}`, but this message has no field `{name}`. Either the sender must add the \
                 field, or your handler must check for it and answer with `node.error`.",
                "La ligne {number} lit `{name}`, mais ce message n'a pas de champ `{name}`. Soit l'expéditeur doit \
                 ajouter ce champ, soit votre gestionnaire doit détecter son absence et répondre par `node.error`."
            ),
        })
    };
    lines.iter().rev().find_map(advise)
}

/// Advice for Node's "Cannot read properties of undefined (reading 'add')". It names the undefined value, and the line
/// that the value comes from.
pub(super) fn for_undefined(
    error: &str,
    lines: &[(usize, String)],
    input: &Value,
    language: Language,
) -> Option<String> {
    let (_, property) = error.split_once("properties of undefined (reading '")?;
    let property = property.strip_suffix("')").filter(|property| *property != "body")?;
    let ((failing_number, failing_line), above) = lines.split_last()?;

    // If the line reads the property more than once, the error does not show which read failed, so give no advice.
    let access = format!(".{property}");
    let reads: Vec<usize> = failing_line
        .match_indices(&access)
        .map(|(at, _)| at)
        .filter(|at| !failing_line[at + access.len()..].starts_with(is_name_character))
        .collect();
    let [at] = reads[..] else { return None };
    let value = last_expression(&failing_line[..at]);
    if value.is_empty() {
        return None;
    }

    let assigns = |(_, line): &&(usize, String)| {
        let target = line.split_once(" = ").and_then(|(target, _)| target.split(':').next());
        target.is_some_and(|target| target.split_whitespace().next_back() == Some(value))
    };
    let assignment = above.iter().rfind(assigns);
    let mut sentences = vec![translate!(
        language,
        "`{value}` is `undefined`, so it has no `{property}`.",
        "`{value}` vaut `undefined`, et n'a donc pas de `{property}`."
    )];
    sentences.extend(assignment.map(|(number, line)| {
        let line = line.trim();
        translate!(
            language,
            "It comes from line {number}:\n  {line}",
            "Cette valeur vient de la ligne {number} :\n  {line}"
        )
    }));

    let origin = assignment.cloned().unwrap_or_else(|| (*failing_number, value.to_owned()));
    let (_, expression) = &origin;
    let lookup_advice = for_failed_lookup(expression, language).map(str::to_owned);
    sentences.extend(for_wrong_field(&[origin], input, language).or(lookup_advice));
    Some(sentences.join("\n"))
}

/// Advice for an `undefined` value, if `expression` looks it up in a map, a list or an object.
fn for_failed_lookup(expression: &str, language: Language) -> Option<&'static str> {
    let of_map = [
        "The map has no such key yet. Put a value there first, or give a default with `??`, as in \
         `map.get(key) ?? new Set()`.",
        "La Map n'a pas encore cette clé. Mettez-y d'abord une valeur, ou donnez une valeur par défaut avec `??`, \
         comme dans `map.get(key) ?? new Set()`.",
    ];
    let of_list = [
        "The list or the object has nothing at this index. Log the index, and test it before you use it.",
        "La liste ou l'objet n'a rien à cet indice. Affichez l'indice, et testez-le avant de l'utiliser.",
    ];
    if expression.contains(".get(") {
        Some(language.choose(of_map))
    } else if expression.contains('[') {
        Some(language.choose(of_list))
    } else {
        None
    }
}

/// The expression at the end of `text`, without a surrounding cast such as `(... as string)`.
fn last_expression(text: &str) -> &str {
    // Scan backwards to the first character outside brackets that cannot be part of the expression.
    let mut depth = 0_usize;
    let is_outside = |(_, letter): &(usize, char)| {
        match letter {
            ')' | ']' => depth += 1,
            '(' | '[' if depth > 0 => depth -= 1,
            _ => return depth == 0 && !is_name_character(*letter) && !".!?#$".contains(*letter),
        }
        false
    };
    let start =
        text.char_indices().rev().find(is_outside).map_or(0, |(at, letter)| at + letter.len_utf8());
    let expression = text[start..].trim_matches(['!', '.']);

    let inner = expression.strip_prefix('(').and_then(|rest| rest.strip_suffix(')'));
    inner.and_then(|inner| inner.split_once(" as ")).map_or(expression, |(value, _)| value)
}

/// Advice for Python's `for key, value in table:`, which unpacks each key because `.items()` is missing.
pub(super) fn for_missing_items(lines: &[(usize, String)], language: Language) -> Option<String> {
    lines.iter().rev().find_map(|(number, line)| {
        let (names, table) = line.trim().strip_prefix("for ")?.strip_suffix(':')?.split_once(" in ")?;
        let is_plain = table.chars().all(|letter| is_name_character(letter) || letter == '.');
        (is_plain && names.matches(',').count() == 1).then(|| {
            translate!(
                language,
                "If `{table}` is a dictionary, line {number} iterates over its keys only, and tries to unpack each \
                 key. Write `for {names} in {table}.items():`.",
                "Si `{table}` est un dictionnaire, la ligne {number} ne parcourt que ses clés, et découpe chacune \
                 d'elles. Écrivez `for {names} in {table}.items():`."
            )
        })
    })
}

#[cfg(test)]
mod tests {
    use super::last_expression;

    #[test]
    fn the_expression_before_a_dot_is_found() {
        for (text, expected) in [
            ("table.set(key, waiting", "waiting"),
            ("const name = (message.body.name as string)", "message.body.name"),
            ("if (!table.get(key, f(1))!", "table.get(key, f(1))"),
            ("é = this.log[index - 1]", "this.log[index - 1]"),
            ("  ", ""),
        ] {
            assert_eq!(last_expression(text), expected);
        }
    }
}
