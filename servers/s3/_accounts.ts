/** MinIO's users and service accounts, and what their policies allow. */
import { ARN, type Attempt, effectOf, parsePolicy, POLICY_VERSION } from "./_policy.ts";
import { type Account, type Group, KEYS, read, ROOT, scan } from "./_records.ts";
import type { ObjectStore } from "./object_store.ts";

function allowing(...Action: string[]): string {
  const Statement = [{ Effect: "Allow", Action, Resource: [`${ARN}*`] }];
  return JSON.stringify({ Version: POLICY_VERSION, Statement });
}

/** The policies that exist from the start. A stored policy of the same name replaces one. */
export const BUILT_IN_POLICIES: ReadonlyMap<string, string> = new Map([
  ["consoleAdmin", allowing("admin:*", "s3:*")],
  ["diagnostics", allowing("admin:ServerInfo")],
  ["readonly", allowing("s3:GetBucketLocation", "s3:GetObject")],
  ["readwrite", allowing("s3:*")],
  ["writeonly", allowing("s3:PutObject")],
]);

export function findPolicy({ db }: ObjectStore, name: string): string | undefined {
  return read<string>(db, KEYS.policy(name)) ?? BUILT_IN_POLICIES.get(name);
}

export function findAccount({ db }: ObjectStore, accessKey: string): Account | undefined {
  return read(db, KEYS.account(accessKey));
}

export function allAccounts({ db }: ObjectStore): Account[] {
  return Array.from(scan<Account>(db, KEYS.account("")), ([, account]) => account);
}

export function allGroups({ db }: ObjectStore): Group[] {
  return Array.from(scan<Group>(db, KEYS.group("")), ([, group]) => group);
}

/** A service account has its parent's rights, as far as its own policy also grants them. */
export function isAccountAllowed(store: ObjectStore, account: Account, attempt: Attempt): boolean {
  const { name, parent, policy } = account;
  const allow = (texts: string[]) =>
    effectOf(texts.flatMap((text) => parsePolicy(text, parent || name)), attempt) === "Allow";
  if (policy !== undefined && !allow([policy])) return false;
  if (parent === ROOT) return true;

  const user = parent === undefined ? account : findAccount(store, parent);
  if (user === undefined || user.isDisabled) return false;
  const groups = allGroups(store).filter(({ members }) => members.includes(user.name));
  const names = [user, ...groups].flatMap(({ policies }) => policies);
  return allow(names.flatMap((name) => findPolicy(store, name) ?? []));
}
