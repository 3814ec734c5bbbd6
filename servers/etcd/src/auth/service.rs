//! The methods of the service Auth.

use ::etcd_messages::{
    authpb::{Permission, permission::Type},
    etcdserverpb::{
        AuthDisableRequest, AuthDisableResponse, AuthEnableRequest, AuthEnableResponse,
        AuthRoleAddRequest, AuthRoleAddResponse, AuthRoleDeleteRequest, AuthRoleDeleteResponse,
        AuthRoleGetRequest, AuthRoleGetResponse, AuthRoleGrantPermissionRequest,
        AuthRoleGrantPermissionResponse, AuthRoleListRequest, AuthRoleListResponse,
        AuthRoleRevokePermissionRequest, AuthRoleRevokePermissionResponse, AuthStatusRequest,
        AuthStatusResponse, AuthUserAddRequest, AuthUserAddResponse, AuthUserChangePasswordRequest,
        AuthUserChangePasswordResponse, AuthUserDeleteRequest, AuthUserDeleteResponse,
        AuthUserGetRequest, AuthUserGetResponse, AuthUserGrantRoleRequest,
        AuthUserGrantRoleResponse, AuthUserListRequest, AuthUserListResponse,
        AuthUserRevokeRoleRequest, AuthUserRevokeRoleResponse, AuthenticateRequest,
        AuthenticateResponse, ResponseHeader,
    },
};
use ::kv::{
    Access, Command, KeyRange, Query, Response as KvResponse, User,
    auth::{self, AuthChange},
    events::revision,
};
use bytes::Bytes;
use tonic::Status;

use framework::access::{self, Login, TooManyLogins};

use crate::{EtcdService, errors, unexpected_response};

impl EtcdService {
    pub(crate) async fn auth_enable(
        &self,
        _: AuthEnableRequest,
    ) -> Result<AuthEnableResponse, Status> {
        let header = self.change_auth(AuthChange::Enable { key: access::random_key() }).await?;
        Ok(AuthEnableResponse { header })
    }

    pub(crate) async fn auth_disable(
        &self,
        _: AuthDisableRequest,
    ) -> Result<AuthDisableResponse, Status> {
        let header = self.change_auth(AuthChange::Disable).await?;
        Ok(AuthDisableResponse { header })
    }

    pub(crate) async fn auth_status(
        &self,
        _: AuthStatusRequest,
    ) -> Result<AuthStatusResponse, Status> {
        match self.run_query(Query::AuthStatus, false).await? {
            KvResponse::AuthStatus { revision, is_on, auth_revision } => {
                let header = self.header(revision);
                Ok(AuthStatusResponse { header, enabled: is_on, auth_revision })
            }
            response => Err(unexpected_response(&response)),
        }
    }

    /// The token is bound to the user's record as it was when the password was checked. If the record changes, the
    /// token becomes invalid.
    pub(crate) async fn authenticate(
        &self,
        request: AuthenticateRequest,
    ) -> Result<AuthenticateResponse, Status> {
        let AuthenticateRequest { name, password } = request;
        let fatal_error = |error| errors::fatal_error(&error);
        let view = self.read_view(false).await?;
        if !auth::auth_status(&view).map_err(fatal_error)?.is_on {
            return Err(errors::auth_not_enabled());
        }
        // An unknown user, or one without a password, takes the same time, so that nobody can find out which users
        // exist.
        let user = auth::user(&view, &name).map_err(fatal_error)?;
        let hash = user.map(|user| user.password).unwrap_or_default();
        let login = Login { address: self.client.address, user: name.clone() };
        let is_correct = self.node_server.passwords.verify(login, password, hash).await;
        if !is_correct.map_err(|TooManyLogins| errors::too_many_requests())? {
            return Err(errors::authentication_failed());
        }
        let record = system_access::kv::user_record(&view, &name).map_err(fatal_error)?;
        let record = record.ok_or_else(errors::authentication_failed)?;
        let auth_status = system_access::kv::auth_status(&view).map_err(fatal_error)?;
        let caller = access::AuthenticatedUser { auth_revision: auth_status.revision, user: name };
        let header = self.header(revision(&view).map_err(fatal_error)?);
        let (token, _) = self.node_server.make_token(&caller, &record, &auth_status);
        Ok(AuthenticateResponse { header, token })
    }

    /// As in etcd, a password hash from a client is ignored: only etcd's members send hashes, and only to each other.
    pub(crate) async fn user_add(
        &self,
        request: AuthUserAddRequest,
    ) -> Result<AuthUserAddResponse, Status> {
        let AuthUserAddRequest { name, password, options, .. } = request;
        // Hashing is expensive, so the permission is checked first.
        self.require_admin().await?;
        let no_password = options.is_some_and(|options| options.no_password);
        let password =
            if no_password { Bytes::new() } else { self.hash_password(password).await? };
        let user = User { no_password, password, roles: vec![] };
        let header = self.change_auth(AuthChange::AddUser { name, user }).await?;
        Ok(AuthUserAddResponse { header })
    }

    pub(crate) async fn user_get(
        &self,
        request: AuthUserGetRequest,
    ) -> Result<AuthUserGetResponse, Status> {
        let user = request.name;
        let (header, roles) = self.query_names(Query::RolesOf { user }).await?;
        Ok(AuthUserGetResponse { header, roles })
    }

    pub(crate) async fn user_list(
        &self,
        _: AuthUserListRequest,
    ) -> Result<AuthUserListResponse, Status> {
        let (header, users) = self.query_names(Query::Users).await?;
        Ok(AuthUserListResponse { header, users })
    }

    pub(crate) async fn user_delete(
        &self,
        request: AuthUserDeleteRequest,
    ) -> Result<AuthUserDeleteResponse, Status> {
        let name = request.name;
        let header = self.change_auth(AuthChange::DeleteUser { name }).await?;
        Ok(AuthUserDeleteResponse { header })
    }

    /// As in etcd, an empty password is one that nobody can log in with.
    pub(crate) async fn user_change_password(
        &self,
        request: AuthUserChangePasswordRequest,
    ) -> Result<AuthUserChangePasswordResponse, Status> {
        let AuthUserChangePasswordRequest { name, password, .. } = request;
        self.require_admin().await?;
        let password =
            if password.is_empty() { Bytes::new() } else { self.hash_password(password).await? };
        let header = self.change_auth(AuthChange::SetPassword { name, password }).await?;
        Ok(AuthUserChangePasswordResponse { header })
    }

    pub(crate) async fn user_grant_role(
        &self,
        request: AuthUserGrantRoleRequest,
    ) -> Result<AuthUserGrantRoleResponse, Status> {
        let AuthUserGrantRoleRequest { user, role } = request;
        let header = self.change_auth(AuthChange::GrantRole { user, role }).await?;
        Ok(AuthUserGrantRoleResponse { header })
    }

    pub(crate) async fn user_revoke_role(
        &self,
        request: AuthUserRevokeRoleRequest,
    ) -> Result<AuthUserRevokeRoleResponse, Status> {
        let AuthUserRevokeRoleRequest { name: user, role } = request;
        let header = self.change_auth(AuthChange::RevokeRole { user, role }).await?;
        Ok(AuthUserRevokeRoleResponse { header })
    }

    pub(crate) async fn role_add(
        &self,
        request: AuthRoleAddRequest,
    ) -> Result<AuthRoleAddResponse, Status> {
        let name = request.name;
        let header = self.change_auth(AuthChange::AddRole { name }).await?;
        Ok(AuthRoleAddResponse { header })
    }

    pub(crate) async fn role_get(
        &self,
        request: AuthRoleGetRequest,
    ) -> Result<AuthRoleGetResponse, Status> {
        let role = request.role;
        match self.run_query(Query::Permissions { role }, false).await? {
            KvResponse::Permissions { revision, permissions } => {
                let perm = permissions.into_iter().map(permission_into_etcd).collect();
                Ok(AuthRoleGetResponse { header: self.header(revision), perm })
            }
            response => Err(unexpected_response(&response)),
        }
    }

    pub(crate) async fn role_list(
        &self,
        _: AuthRoleListRequest,
    ) -> Result<AuthRoleListResponse, Status> {
        let (header, roles) = self.query_names(Query::Roles).await?;
        Ok(AuthRoleListResponse { header, roles })
    }

    pub(crate) async fn role_delete(
        &self,
        request: AuthRoleDeleteRequest,
    ) -> Result<AuthRoleDeleteResponse, Status> {
        let name = request.role;
        let header = self.change_auth(AuthChange::DeleteRole { name }).await?;
        Ok(AuthRoleDeleteResponse { header })
    }

    pub(crate) async fn role_grant_permission(
        &self,
        request: AuthRoleGrantPermissionRequest,
    ) -> Result<AuthRoleGrantPermissionResponse, Status> {
        let AuthRoleGrantPermissionRequest { name: role, perm } = request;
        let permission = permission_from_etcd(perm.ok_or_else(errors::permission_not_given)?)?;
        let header = self.change_auth(AuthChange::GrantPermission { role, permission }).await?;
        Ok(AuthRoleGrantPermissionResponse { header })
    }

    pub(crate) async fn role_revoke_permission(
        &self,
        request: AuthRoleRevokePermissionRequest,
    ) -> Result<AuthRoleRevokePermissionResponse, Status> {
        let AuthRoleRevokePermissionRequest { role, key, range_end } = request;
        let keys = KeyRange::from_etcd(key, range_end);
        let header = self.change_auth(AuthChange::RevokePermission { role, keys }).await?;
        Ok(AuthRoleRevokePermissionResponse { header })
    }

    async fn hash_password(&self, password: String) -> Result<Bytes, Status> {
        self.node_server.passwords.hash(password).await.map_err(Status::unknown)
    }

    async fn change_auth(&self, change: AuthChange) -> Result<Option<ResponseHeader>, Status> {
        match self.execute(Command::Auth(change)).await? {
            KvResponse::Revision(revision) => Ok(self.header(revision)),
            response => Err(unexpected_response(&response)),
        }
    }

    async fn query_names(
        &self,
        query: Query,
    ) -> Result<(Option<ResponseHeader>, Vec<String>), Status> {
        match self.run_query(query, false).await? {
            KvResponse::Names { revision, names } => Ok((self.header(revision), names)),
            response => Err(unexpected_response(&response)),
        }
    }
}

pub(crate) fn permission_from_etcd(permission: Permission) -> Result<::kv::Permission, Status> {
    let access = match permission.perm_type() {
        Type::Read => Access::Read,
        Type::Write => Access::Write,
        Type::Readwrite => Access::ReadWrite,
    };
    Ok(::kv::Permission { keys: KeyRange::from_etcd(permission.key, permission.range_end), access })
}

pub(crate) fn permission_into_etcd(permission: ::kv::Permission) -> Permission {
    let perm_type = match permission.access {
        Access::Read => Type::Read,
        Access::Write => Type::Write,
        Access::ReadWrite => Type::Readwrite,
    };
    let (key, range_end) = permission.keys.into_etcd();
    Permission { perm_type: perm_type.into(), key, range_end }
}
