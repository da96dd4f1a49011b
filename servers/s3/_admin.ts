/**
 * The API through which the built-in `mc` manages users, groups and policies. It is not MinIO's. A request
 * is a signed `POST /_admin/ACTION` with JSON, and needs the root user or a policy with `admin:ACTION`.
 */
import { tryParseJson } from "../../_internal/is_json.ts";
import { isRecord } from "../../_internal/records.ts";
import type { Operation } from "../../kv/internal.ts";
import { accessDenied } from "./_access.ts";
import {
  allAccounts,
  allGroups,
  BUILT_IN_POLICIES,
  findAccount,
  findPolicy,
  isAccountAllowed,
} from "./_accounts.ts";
import type { Call, Reply } from "./_call.ts";
import { readDocument } from "./_payload.ts";
import { checkUserPolicy } from "./_policy.ts";
import { type Account, type Group, KEYS, put, read, remove, ROOT, scan } from "./_records.ts";
import { notImplemented, S3Error } from "./s3_error.ts";

/** The first segment of the API's paths. No bucket can have this name. */
export const ADMIN_SEGMENT = "_admin";

/** The lengths that MinIO allows. It has no upper limits for users. */
const LENGTHS = {
  user: { name: [3, 256], secretKey: [8, 1_024] },
  service: { name: [3, 20], secretKey: [8, 40] },
} as const;

/** The body of a request. Each action reads only some members. */
export interface AdminRequest {
  /** The access key, the group or the policy that the action is about. */
  readonly name: string;
  readonly secretKey?: string | undefined;
  /** The user of a new service account. Default: the caller. */
  readonly parent?: string | undefined;
  /** A policy's JSON. */
  readonly policy?: string | undefined;
  /** The members of a group, or the policies to attach. */
  readonly names?: readonly string[];
  readonly holder?: "user" | "group";
  readonly change?: "attach" | "detach" | "replace" | "enable" | "disable";
}

export type AdminChange =
  | "CreateUser"
  | "EnableUser"
  | "DisableUser"
  | "DeleteUser"
  | "CreateServiceAccount"
  | "UpdateServiceAccount"
  | "RemoveServiceAccount"
  | "AddUserToGroup"
  | "RemoveUserFromGroup"
  | "CreatePolicy"
  | "DeletePolicy"
  | "AttachUserOrGroupPolicy";

interface ListedAccount {
  readonly name: string;
  readonly isDisabled: boolean | undefined;
}

/** The results of the actions that only read. */
export interface AdminResults {
  ServerInfo: { mode: string; buckets: { count: number } };
  ListUsers: (ListedAccount & { policies: readonly string[] })[];
  ListServiceAccounts: (ListedAccount & { parent: string })[];
  ListGroups: Group[];
  ListUserPolicies: { name: string; policy: string }[];
}

function invalid(message: string): S3Error {
  return new S3Error("InvalidArgument", message);
}

function missing(kind: string, name: string): never {
  throw invalid(`The ${kind} ${name} does not exist.`);
}

function userOf({ store }: Call, name: string): Account {
  const account = findAccount(store, name);
  return account && account.parent === undefined ? account : missing("user", name);
}

function serviceAccountOf(call: Call, name: string): Account {
  const account = findAccount(call.store, name);
  if (account?.parent === ROOT && !call.isOwner) throw accessDenied();
  return account?.parent === undefined ? missing("service account", name) : account;
}

function groupOf({ store }: Call, name: string): Group {
  return read(store.db, KEYS.group(name)) ?? missing("group", name);
}

function putAccount({ settings }: Call, account: Account): Operation[] {
  const { name, parent, policy } = account;
  for (const [member, title] of [["name", "access key"], ["secretKey", "secret key"]] as const) {
    const [least, most] = LENGTHS[parent === undefined ? "user" : "service"][member];
    const { length } = account[member];
    if (length < least || length > most) {
      throw invalid(`The ${title} must have ${least} to ${most} characters.`);
    }
  }
  // The first would break the header of a signature, and the others a policy with the user's name.
  if (/[\s,=*?{]/.test(name)) throw invalid("An access key cannot have spaces or any of ,=*?{");
  if (name === settings.accessKey) throw invalid(`The access key ${name} is the root user's.`);
  if (policy !== undefined) checkUserPolicy(policy);
  return [put(KEYS.account(name), account)];
}

function withoutMembers(group: Group, names: readonly string[]): Operation {
  const members = group.members.filter((member) => !names.includes(member));
  return put(KEYS.group(group.name), { ...group, members });
}

/** The actions that change something. Each returns the writes of one batch. */
const CHANGES: Record<AdminChange, (call: Call, request: AdminRequest) => Operation[]> = {
  CreateUser(call, { name, secretKey = "" }) {
    const before = findAccount(call.store, name);
    if (before?.parent !== undefined) throw invalid(`The access key ${name} is already taken.`);
    return putAccount(call, { name, secretKey, policies: before?.policies ?? [] });
  },
  EnableUser: (call, { name }) => putAccount(call, { ...userOf(call, name), isDisabled: false }),
  DisableUser: (call, { name }) => putAccount(call, { ...userOf(call, name), isDisabled: true }),
  DeleteUser(call, { name }) {
    const children = allAccounts(call.store).filter(({ parent }) => parent === name);
    return [
      ...[userOf(call, name), ...children].map((account) => remove(KEYS.account(account.name))),
      ...allGroups(call.store).map((group) => withoutMembers(group, [name])),
    ];
  },

  CreateServiceAccount(call, { name, secretKey = "", parent: given, policy }) {
    if (findAccount(call.store, name)) throw invalid(`The access key ${name} is already taken.`);
    const user = given ?? call.account?.name ?? call.settings.accessKey;
    const parent = user === call.settings.accessKey ? ROOT : userOf(call, user).name;
    if (parent === ROOT && !call.isOwner) throw accessDenied();
    return putAccount(call, { name, secretKey, parent, policy, policies: [] });
  },
  UpdateServiceAccount(call, { name, secretKey, policy, change }) {
    const account = serviceAccountOf(call, name);
    return putAccount(call, {
      ...account,
      secretKey: secretKey ?? account.secretKey,
      policy: policy ?? account.policy,
      ...change && { isDisabled: change === "disable" },
    });
  },
  RemoveServiceAccount: (
    call,
    { name },
  ) => [remove(KEYS.account(serviceAccountOf(call, name).name))],

  AddUserToGroup(call, { name, names = [] }) {
    const { members = [], policies = [] } = read<Group>(call.store.db, KEYS.group(name)) ?? {};
    const added = names.map((member) => userOf(call, member).name);
    return [
      put(KEYS.group(name), { name, policies, members: [...new Set([...members, ...added])] }),
    ];
  },
  RemoveUserFromGroup(call, { name, names = [] }) {
    const group = groupOf(call, name);
    if (names.length > 0) return [withoutMembers(group, names)];
    if (group.members.length > 0) throw invalid(`The group ${name} still has members.`);
    return [remove(KEYS.group(name))];
  },

  CreatePolicy(_, { name, policy = "" }) {
    checkUserPolicy(policy);
    return [put(KEYS.policy(name), policy)];
  },
  DeletePolicy({ store }, { name }) {
    if (BUILT_IN_POLICIES.has(name)) throw invalid(`The policy ${name} is built in.`);
    const holder = [...allAccounts(store), ...allGroups(store)].find(({ policies }) =>
      policies.includes(name)
    );
    if (holder !== undefined) throw invalid(`The policy ${name} is in use by ${holder.name}.`);
    return [remove(KEYS.policy(name))];
  },
  AttachUserOrGroupPolicy(call, { name, names = [], holder, change }) {
    const record = holder === "group" ? groupOf(call, name) : userOf(call, name);
    const added = change === "detach" ? [] : names;
    for (const policy of added) if (!findPolicy(call.store, policy)) missing("policy", policy);

    const kept = record.policies.filter((policy) =>
      change !== "replace" && !names.includes(policy)
    );
    const key = holder === "group" ? KEYS.group(name) : KEYS.account(name);
    return [put(key, { ...record, policies: [...new Set([...kept, ...added])].sort() })];
  },
};

/** The actions that only read. None returns a secret key. */
const QUERIES: { [Action in keyof AdminResults]: (call: Call) => AdminResults[Action] } = {
  ServerInfo: ({ store }: Call) => ({ mode: "online", buckets: { count: store.buckets().length } }),
  ListUsers: ({ store }: Call) =>
    allAccounts(store).filter(({ parent }) => parent === undefined)
      .map(({ name, isDisabled, policies }) => ({ name, isDisabled, policies })),
  ListServiceAccounts: ({ store, settings }: Call) =>
    allAccounts(store).filter(({ parent }) => parent !== undefined)
      .map(({ name, isDisabled, parent }) => ({
        name,
        isDisabled,
        parent: parent || settings.accessKey,
      })),
  ListGroups: ({ store }: Call) => allGroups(store),
  ListUserPolicies: ({ store }: Call) =>
    [...new Map([...BUILT_IN_POLICIES, ...scan<string>(store.db, KEYS.policy(""))])]
      .map(([name, policy]) => ({ name, policy })),
};

function readRequest(text: string): AdminRequest {
  const request = tryParseJson(text);
  const { name, names = [], ...others } = isRecord(request)
    ? request
    : {} as Record<string, unknown>;
  const isValid = name !== "" && Array.isArray(names) &&
    [name, ...names, ...Object.values(others)].every((value) => typeof value === "string");
  if (!isValid) throw invalid("The request needs a name, and its values must be strings.");
  return request as AdminRequest;
}

function authorizeAdmin(
  { isOwner, account, store, key: action }: Call,
  request?: AdminRequest,
): void {
  if (isOwner) return;
  if (account === undefined) throw accessDenied();

  // Users may add keys of their own. A service account could shed its policy that way.
  const isOwnKey = action === "CreateServiceAccount" && account.parent === undefined &&
    (request?.parent ?? account.name) === account.name;
  if (!isOwnKey && !isAccountAllowed(store, account, { action: `admin:${action}` })) {
    throw accessDenied();
  }
}

export async function administer(call: Call): Promise<Reply> {
  const { key: action, method, headers, store } = call;
  if (!call.settings.flavor.hasUsers) throw notImplemented("users, other than as MinIO or RustFS");
  // A page may know the root user's password, and has no business here.
  if (method !== "POST" || headers.has("origin")) throw accessDenied();
  authorizeAdmin(call);

  if (Object.hasOwn(QUERIES, action)) {
    const body = JSON.stringify(QUERIES[action as keyof AdminResults](call));
    return { headers: { "Content-Type": "application/json" }, body };
  }
  if (!Object.hasOwn(CHANGES, action)) throw notImplemented(`admin:${action}`);

  const request = readRequest(await readDocument(call));
  authorizeAdmin(call, request);
  await store.db.write(CHANGES[action as AdminChange](call, request), { sync: true });
  return {};
}
