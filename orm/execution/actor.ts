/** Checks the role and the settings with which a handle of a database runs its statements. */
import { checkOptions, describeValue } from "../../_internal/options.ts";
import { guarding } from "../base/options.ts";
import type { Actor } from "../driver.ts";
import { DatabaseError } from "../errors.ts";

/**
 * Options of {@linkcode Database.actAs}. Give a role, settings, or both.
 *
 * @category Database
 */
export interface ActAsOptions {
  /**
   * The role, of which the login must be a member.
   *
   * @default {the login's role}
   */
  role?: string;
  /**
   * Settings by name, such as `{ "app.tenant": 7 }`. Policies read them with `current_setting()`.
   *
   * @default {none}
   */
  settings?: Readonly<Record<string, string | number | bigint | boolean>>;
  /**
   * Whether the role may be exempt from row-level security, as an administrator's is. It grants
   * nothing. A handle that is made from this one does not inherit it.
   *
   * @default {false}
   */
  bypassPolicies?: boolean;
}

const RULES = { role: "string", settings: "object", bypassPolicies: "boolean" } as const;
const POLICY = /* @__PURE__ */ guarding("role", "settings");
/** The settings that count only as a transaction begins, which is before a handle makes them. */
const OF_BEGIN = /^(?:default_transaction_\w+|transaction_(?:isolation|deferrable))$/;

function refuse(reason: string): never {
  throw new DatabaseError("bad_query", `Cannot use actAs(): ${reason}`);
}

function textOf(name: string, value: unknown): string {
  if (name === "role" || name === "session_authorization") {
    refuse(`give a role as the option "role", not as the setting "${name}"`);
  }
  if (OF_BEGIN.test(name)) {
    refuse(
      `the setting "${name}" would come too late: give transaction() the option isolation or ` +
        'readOnly, or use the setting "transaction_read_only"',
    );
  }
  if (Number.isFinite(value) || ["string", "bigint", "boolean"].includes(typeof value)) {
    return String(value);
  }
  refuse(
    `the setting "${name}" must be a string, a number or a boolean, not ${describeValue(value)}`,
  );
}

/**
 * Returns the setting that is on while a handle gives `name` an empty value. PostgreSQL itself shows
 * the same value for a setting that an earlier transaction of the session has made.
 */
export function emptyMarkOf(name: string): string {
  return `groundwork.empty.${name}`;
}

/** Returns an actor that has the options, and whatever they leave out from `outer`. */
export function extendActor(outer: Actor, options: ActAsOptions): Actor {
  const checked = checkOptions("actAs()", options, RULES, POLICY) ?? {};
  const { role = outer.role, settings = {}, bypassPolicies = false } = checked;
  // PostgreSQL takes "none" for the login's own role.
  if (role === "" || role === "none") refuse(`"${role}" is not the name of a role`);
  // The entries of a `Map` or of a promise would be left out in silence.
  if (Symbol.toStringTag in settings) refuse(`"settings" must be a plain object`);

  const values = new Map(outer.settings);
  for (const [given, value] of Object.entries(settings)) {
    const name = given.toLowerCase();
    const text = textOf(name, value);
    if (text === "") values.set(emptyMarkOf(name), "on");
    else if (values.get(name) === "") values.delete(emptyMarkOf(name));
    values.set(name, text);
  }
  if (role === undefined && values.size === 0) refuse("give a role or a setting");

  return { role, settings: values, bypassPolicies, checkedRoles: outer.checkedRoles };
}
