import type { Authenticator } from "./_authenticator.ts";
import type { Backend, ServiceMethods, Unary } from "./_backend.ts";

/** The methods, and the requests of the log that they become. */
const REQUESTS: Record<string, string> = {
  authEnable: "authEnable",
  authDisable: "authDisable",
  userAdd: "authUserAdd",
  userGet: "authUserGet",
  userList: "authUserList",
  userDelete: "authUserDelete",
  userChangePassword: "authUserChangePassword",
  userGrantRole: "authUserGrantRole",
  userRevokeRole: "authUserRevokeRole",
  roleAdd: "authRoleAdd",
  roleGet: "authRoleGet",
  roleList: "authRoleList",
  roleDelete: "authRoleDelete",
  roleGrantPermission: "authRoleGrantPermission",
  roleRevokePermission: "authRoleRevokePermission",
};

export function authService(backend: Backend, authenticator: Authenticator): ServiceMethods {
  const unary: Record<string, Unary> = {};
  for (const [method, kind] of Object.entries(REQUESTS)) {
    unary[method] = async (request, context) => {
      if (method === "authEnable" && backend.state.members.size > 1) backend.checkPeersArePrivate();
      if (request.password === undefined) return await backend.propose(kind, request, context);
      // The log checks it again; this check spares the hash.
      backend.state.auth.checkAdmin(context.user);
      const password = request.options?.noPassword
        ? ""
        : await authenticator.hash(request.password);
      return await backend.propose(kind, { ...request, password }, context);
    };
  }
  unary["authenticate"] = async ({ name, password }, context) => {
    const token = await authenticator.authenticate(name, password, context);
    return { header: backend.header(), token };
  };
  return { unary };
}
