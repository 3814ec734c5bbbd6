//! Distributed tracing: the header `traceparent` (W3C Trace Context, section 3.2).

use host_io::{TraceContext, with_trace_context};
use http::HeaderMap;

/// Runs `work` as part of the caller's trace, if there is one.
pub async fn in_trace<T>(context: Option<TraceContext>, work: impl Future<Output = T>) -> T {
    match context {
        Some(context) => with_trace_context(context, work).await,
        None => work.await,
    }
}

/// The caller's trace context; `None` if the header is missing or the trace is not recorded.
pub fn from_headers(headers: &HeaderMap) -> Option<TraceContext> {
    let mut parts = headers.get("traceparent")?.to_str().ok()?.split('-').skip(1);
    let trace = parts.next()?;
    let span = parts.next()?;
    let flags = parts.next()?;
    let is_recorded = u8::from_str_radix(flags, 16).ok()? & 1 != 0;
    let trace = u128::from_str_radix(trace, 16).ok()?;
    let span = u64::from_str_radix(span, 16).ok()?;
    (is_recorded && trace != 0 && span != 0).then_some(TraceContext { trace, span })
}

#[cfg(test)]
mod tests {
    use host_io::TraceContext;
    use http::HeaderMap;

    fn caller(text: &str) -> Option<TraceContext> {
        let headers = [("traceparent".parse().unwrap(), text.parse().unwrap())];
        super::from_headers(&HeaderMap::from_iter(headers))
    }

    #[test]
    fn a_trace_context_is_used_only_if_it_is_valid_and_sampled() {
        let trace = "0af7651916cd43dd8448eb211c80319c";
        let expected =
            TraceContext { trace: 0x0af7_6519_16cd_43dd_8448_eb21_1c80_319c, span: 0xb7 };
        assert_eq!(caller(&format!("00-{trace}-00000000000000b7-01")), Some(expected));
        let none = "0".repeat(32);
        for invalid in
            [format!("00-{trace}-00000000000000b7-00"), format!("00-{none}-b7-01"), trace.into()]
        {
            assert_eq!(caller(&invalid), None, "{invalid}");
        }
    }
}
