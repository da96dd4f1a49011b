/** Users, roles and what they may do. All changes come through the log; passwords are hashed before. */
import { Buffer } from "node:buffer";
import { NO_BYTES } from "../../raft/internal.ts";
import { etcdError } from "./_errors.ts";
import type { AnyMessage, RequestOp, TxnRequest } from "./_messages.ts";
import { endOf, toText } from "./_mvcc_store.ts";

export interface Permission {
  /** 0: read, 1: write, 2: both. */
  permType: number;
  key: Uint8Array;
  rangeEnd: Uint8Array;
}

export interface User {
  name: string;
  /** Empty for users who sign in with a certificate only. */
  password: string;
  noPassword: boolean;
  roles: string[];
}

export const ROOT = "root";

/** Sorts after every key, whose characters are bytes. */
const NO_END = "\u0100";

/** A range as a half-open interval; the end of a single key is right behind it. */
function intervalOf({ key, rangeEnd }: Pick<Permission, "key" | "rangeEnd">): [string, string] {
  const [from, to] = [toText(key), endOf(rangeEnd)];
  return [from, to === undefined ? `${from}\0` : to ?? NO_END];
}

/** Whether permissions together leave no gap in a range. */
function cover(permissions: readonly Permission[], key: Uint8Array, rangeEnd: Uint8Array): boolean {
  let [next, end] = intervalOf({ key, rangeEnd });
  for (const [from, to] of permissions.map(intervalOf).sort(([a], [b]) => a < b ? -1 : 1)) {
    if (from > next || to <= next) continue;
    if (to >= end) return true;
    next = to;
  }
  return false;
}

export class AuthStore {
  enabled = false;
  revision = 1;
  readonly users = new Map<string, User>();
  readonly roles = new Map<string, Permission[]>();
  /** Simple tokens, the least recently used first. */
  readonly #tokens = new Map<string, { name: string; usedAt: number }>();

  addToken(name: string, token: string, nowMs: number): void {
    this.#tokens.delete(token);
    this.#tokens.set(token, { name, usedAt: nowMs });
  }

  /** The user of a simple token, whose time starts again. */
  useToken(token: string, nowMs: number): string | undefined {
    const name = this.#tokens.get(token)?.name;
    if (name !== undefined) this.addToken(name, token, nowMs);
    return name;
  }

  expireTokens(unusedSince: number): void {
    for (const [token, { usedAt }] of this.#tokens) {
      if (usedAt > unusedSince) return;
      this.#tokens.delete(token);
    }
  }

  #revokeTokens(user: string): void {
    for (const [token, { name }] of this.#tokens) if (name === user) this.#tokens.delete(token);
  }

  isRoot(name: string): boolean {
    return this.users.get(name)?.roles.includes(ROOT) ?? false;
  }

  checkAdmin(name: string | undefined): void {
    if (this.enabled && !this.isRoot(name ?? "")) throw etcdError("permission denied");
  }

  #check(name: string | undefined, wanted: 0 | 1, key: Uint8Array, rangeEnd: Uint8Array): void {
    if (!this.enabled) return;
    if (name === undefined) throw etcdError("user name is empty");
    if (this.isRoot(name)) return;
    const permissions = (this.users.get(name)?.roles ?? [])
      .flatMap((role) => this.roles.get(role) ?? [])
      .filter(({ permType }) => permType === 2 || permType === wanted);
    if (!cover(permissions, key, rangeEnd)) throw etcdError("permission denied");
  }

  checkRead(name: string | undefined, key: Uint8Array, rangeEnd: Uint8Array = NO_BYTES): void {
    this.#check(name, 0, key, rangeEnd);
  }

  checkWrite(
    name: string | undefined,
    key: Uint8Array,
    rangeEnd: Uint8Array = NO_BYTES,
  ): void {
    this.#check(name, 1, key, rangeEnd);
  }

  checkTxn(name: string | undefined, { compare, success, failure }: TxnRequest): void {
    if (!this.enabled) return;
    for (const { key, rangeEnd } of compare) this.checkRead(name, key, rangeEnd);
    for (const step of [...success, ...failure]) this.checkStep(name, step);
  }

  checkStep(name: string | undefined, step: RequestOp): void {
    const { requestRange, requestPut, requestDeleteRange, requestTxn } = step;
    if (requestRange) this.checkRead(name, requestRange.key, requestRange.rangeEnd);
    if (requestPut) {
      this.checkWrite(name, requestPut.key);
      if (requestPut.prevKv) this.checkRead(name, requestPut.key);
    }
    if (requestDeleteRange) {
      const { key, rangeEnd, prevKv } = requestDeleteRange;
      this.checkWrite(name, key, rangeEnd);
      if (prevKv) this.checkRead(name, key, rangeEnd);
    }
    if (requestTxn) this.checkTxn(name, requestTxn);
  }

  #user(name: string): User {
    const user = this.users.get(name);
    if (user === undefined) throw etcdError("user name not found");
    return user;
  }

  #role(name: string): Permission[] {
    const role = this.roles.get(name);
    if (role === undefined) throw etcdError("role name not found");
    return role;
  }

  /** Applies a request of the log, by the name that it has there. */
  apply(kind: string, request: AnyMessage, user: string | undefined): AnyMessage {
    // Users may ask about themselves and their roles.
    const isOwn = kind === "authUserGet" && request.name === user ||
      kind === "authRoleGet" && this.users.get(user ?? "")?.roles.includes(request.role);
    if (!isOwn) this.checkAdmin(user);
    const response = this.#apply(kind, request);
    if (!/Get$|List$/.test(kind)) this.revision++;
    return response;
  }

  #apply(kind: string, request: AnyMessage): AnyMessage {
    const { name, user, role } = request;
    switch (kind) {
      case "authEnable":
        if (!this.users.has(ROOT)) throw etcdError("root user does not exist");
        if (!this.isRoot(ROOT)) throw etcdError("root user does not have root role");
        this.enabled = true;
        return {};
      case "authDisable":
        this.enabled = false;
        this.#tokens.clear();
        return {};
      case "authUserAdd": {
        if (name === "") throw etcdError("user name is empty");
        if (this.users.has(name)) throw etcdError("user name already exists");
        const noPassword = request.options?.noPassword ?? false;
        this.users.set(name, { name, password: request.password, noPassword, roles: [] });
        return {};
      }
      case "authUserGet":
        return { roles: [...this.#user(name).roles] };
      case "authUserList":
        return { users: [...this.users.keys()].sort() };
      case "authUserDelete":
        if (this.enabled && name === ROOT) throw etcdError("invalid auth management");
        this.#user(name);
        this.users.delete(name);
        this.#revokeTokens(name);
        return {};
      case "authUserChangePassword":
        if (!this.#user(name).noPassword) this.#user(name).password = request.password;
        this.#revokeTokens(name);
        return {};
      case "authUserGrantRole": {
        const { roles } = this.#user(user);
        if (role !== ROOT) this.#role(role);
        if (!roles.includes(role)) roles.push(role);
        roles.sort();
        return {};
      }
      case "authUserRevokeRole": {
        if (this.enabled && name === ROOT && role === ROOT) {
          throw etcdError("invalid auth management");
        }
        const { roles } = this.#user(name);
        if (!roles.includes(role)) throw etcdError("role is not granted to the user");
        roles.splice(roles.indexOf(role), 1);
        return {};
      }
      case "authRoleAdd":
        if (name === "") throw etcdError("role name is empty");
        if (this.roles.has(name)) throw etcdError("role name already exists");
        this.roles.set(name, []);
        return {};
      case "authRoleGet":
        return { perm: role === ROOT ? [ALL] : [...this.#role(role)] };
      case "authRoleList":
        return { roles: [...this.roles.keys()].sort() };
      case "authRoleDelete":
        if (this.enabled && role === ROOT) throw etcdError("invalid auth management");
        this.#role(role);
        this.roles.delete(role);
        for (const { roles } of this.users.values()) {
          if (roles.includes(role)) roles.splice(roles.indexOf(role), 1);
        }
        return {};
      case "authRoleGrantPermission": {
        const permissions = this.#role(name);
        const { perm } = request;
        if (!perm) throw etcdError("permission not given");
        const at = permissions.findIndex((one) => isSameRange(one, perm));
        if (at >= 0) permissions[at] = perm;
        else permissions.push(perm);
        permissions.sort((a, b) => Buffer.compare(a.key, b.key));
        return {};
      }
      case "authRoleRevokePermission": {
        const permissions = this.#role(role);
        const at = permissions.findIndex((one) => isSameRange(one, request));
        if (at < 0) throw etcdError("permission is not granted to the role");
        permissions.splice(at, 1);
        return {};
      }
    }
    throw new TypeError(`There is no request ${kind}`);
  }
}

const ALL: Permission = { permType: 2, key: new Uint8Array(), rangeEnd: Uint8Array.of(0) };

function isSameRange(
  a: Pick<Permission, "key" | "rangeEnd">,
  b: Pick<Permission, "key" | "rangeEnd">,
): boolean {
  return Buffer.compare(a.key, b.key) === 0 && Buffer.compare(a.rangeEnd, b.rangeEnd) === 0;
}
