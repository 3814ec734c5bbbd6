//! `GET /`: a list of all routes.

use api::Field;
use api::node::RouteIndex;

use crate::{
    pages::PLAY_PATH,
    response::ApiResponse,
    route::{Route, all},
    system::HttpApi,
};

/// Lists the routes of a node, one per line.
pub(crate) fn index(api: &HttpApi, has_pages: bool) -> ApiResponse {
    ApiResponse::ok(&RouteIndex {
        archipel: env!("CARGO_PKG_VERSION").into(),
        system: api.system.into(),
        routes: all(api).map(route_line).collect(),
        play: has_pages.then(|| PLAY_PATH.into()),
    })
}

/// For example `POST /kv  {key, value, expect?}  Write a pair`.
fn route_line(route: &Route) -> String {
    let names = |fields: &[Field], optional_mark| -> Vec<String> {
        let optional_mark = |field: &Field| if field.is_required { "" } else { optional_mark };
        fields.iter().map(|field| format!("{}{}", field.name, optional_mark(field))).collect()
    };
    let mut line = format!("{} {}", route.method.method(), route.path.replace("{+", "{"));
    if !(route.query)().is_empty() {
        line.push_str(&format!("?{}", names((route.query)(), "=").join("&")));
    }
    if !(route.body)().is_empty() {
        line.push_str(&format!("  {{{}}}", names((route.body)(), "?").join(", ")));
    }
    format!("{line}  {}", route.summary)
}

#[cfg(test)]
mod tests {
    use super::route_line;
    use crate::{route::all, system::tests::SHOP};

    #[test]
    fn the_index_line_of_a_route_shows_its_method_path_fields_and_summary() {
        let lines: Vec<String> = all(&SHOP).map(route_line).collect();
        assert_eq!(lines[0], "POST /goods  {species, name, price, picture?}  Add goods");
        assert_eq!(lines[1], "GET /goods/{name}?consistency=  Show a price");
    }
}
