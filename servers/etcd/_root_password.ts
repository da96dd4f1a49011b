import { ROOT } from "./_auth_store.ts";
import type { EtcdMember } from "./member.ts";

/** Gives `root` its password and its role, and enables authentication, unless all that is so. */
export async function setRootPassword(member: EtcdMember, password: string): Promise<void> {
  const call = (method: string, request = {}) => member.call("Auth", method, request);
  const login = { name: ROOT, password };
  if (await call("authenticate", login).then(() => true, () => false)) return;
  const { users } = await call("userList");
  await call(users.includes(ROOT) ? "userChangePassword" : "userAdd", login);
  await call("userGrantRole", { user: ROOT, role: ROOT });
  await call("authEnable");
}
