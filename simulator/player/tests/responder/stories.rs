//! Each part of a guided story ends as expected, with the answer that its explanation is about.

use archipel_player::PlayResponder;
use serde_json::json;

use crate::request;

#[test]
fn the_texts_of_every_part_match_its_run() {
    let mut responder = PlayResponder::default();
    let stories = request(&mut responder, &json!({ "ask": "stories", "language": "en" }));
    let stories = stories["stories"].as_array().expect("a list of stories");
    assert_eq!(stories.len(), 8);
    let mut mismatches = Vec::new();
    for story in stories {
        for part in 0..story["parts"].as_u64().expect("a number of parts") {
            let fields = json!({ "ask": "story", "id": story["id"], "part": part });
            let played = request(&mut responder, &fields);
            if played["isAsTold"] != true {
                mismatches.push(format!(
                    "{} {part}: from step {} to {}, the run says {}\n  archipel sim {} --trace",
                    story["id"],
                    played["begins"],
                    played["ends"],
                    played["answer"],
                    played["scenario"]
                ));
                break;
            }
            assert_eq!(played["explains"] == "", played["asks"] == "", "{fields}");
        }
    }
    assert!(mismatches.is_empty(), "{}", mismatches.join("\n"));
}

#[test]
fn french_stories_have_no_english_captions_and_none_blames_the_reader() {
    let mut responder = PlayResponder::default();
    let stories = request(&mut responder, &json!({ "ask": "stories" }));
    for story in stories["stories"].as_array().expect("a list of stories") {
        let last = story["parts"].as_u64().expect("a number of parts") - 1;
        request(&mut responder, &json!({ "ask": "story", "id": story["id"], "part": last }));
        let told = json!({ "ask": "told", "step": 0, "count": 1_000, "language": "fr" });
        for step in request(&mut responder, &told)["steps"].as_array().expect("a list of steps") {
            let caption = step["says"].as_str().expect("a sentence");
            let is_wrong =
                |word| ["the", "is", "of", "no", "term", "entries", "Vous"].contains(&word);
            assert!(!caption.split(' ').any(is_wrong), "{}: {caption}", story["id"]);
        }
    }
}
