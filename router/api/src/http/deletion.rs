//! Lets the server run the background work of suspensions and deletions, which `tidegate-people` does.

use super::Api;
use tidegate_people::internal::RemoveFromServer;

/// Ends the connections of suspended and deleted tenants, and removes the data of deleted ones, until it is dropped.
pub fn carry_out_deletions(api: Api, remove_from_server: RemoveFromServer) -> tidegate_model::port::BoxFuture<()> {
    Box::pin(async move { api.people().carry_out_deletions(remove_from_server).await })
}
