//! The routes that the server adds to the API document.

/// The routes of the built-in channels, workforce management, campaigns, tools, forms and cards.
pub fn openapi() -> utoipa::openapi::OpenApi {
    let mut document = crate::channels::openapi();
    crate::tools::describe(&mut document);
    crate::ai::start_form::describe(&mut document);
    crate::ai::cards::describe(&mut document);
    crate::channels::sip_trace::describe(&mut document);
    crate::workforce::describe(&mut document);
    crate::campaigns::describe(&mut document);
    document
}
