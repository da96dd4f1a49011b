/** The subcommands of ACL. */
import { randomBytes } from "node:crypto";
import { explain } from "../acl/acl.ts";
import { loadAclFile, saveAclFile } from "../acl/file.ts";
import { AclError, type Selector } from "../acl/selector.ts";
import { integer } from "./args.ts";
import { helpRow } from "./help.ts";
import { type Caller, type CommandRow, NO_KEYS } from "./caller.ts";
import { fitsArity, wrongArity } from "../_command.ts";
import type { Engine } from "../_engine.ts";
import { CommandError } from "../data/values.ts";

const MAX_PASSWORD_BITS = 4_096;

/** A subcommand that replies OK, or why its change is refused. */
function changing(
  change: (engine: Engine, args: string[]) => void,
): (client: Caller, args: string[]) => void {
  return (client, args) => {
    try {
      change(client.engine, args);
    } catch (error) {
      throw error instanceof AclError ? new CommandError(`ERR ${error.message}`) : error;
    }
    client.ok();
  };
}

/** The argument of a subcommand that takes at most one. @throws the reply. */
function optionalArgument(args: string[]): string | undefined {
  if (args.length <= 3) return args[2];
  throw new CommandError(
    `ERR unknown subcommand or wrong number of arguments for '${args[1]}'. Try ACL HELP.`,
  );
}

function setUser({ acl, timing }: Engine, args: string[]): void {
  timing.redacted = args.map((arg, i) => i < 2 ? arg : "(redacted)");
  acl.set(args[2]!, args.slice(3));
}

function deleteUsers(client: Caller, args: string[]): void {
  const names = args.slice(2);
  if (names.includes("default")) throw new CommandError("ERR The 'default' user cannot be removed");
  client.int(names.filter((name) => client.engine.acl.delete(name)).length);
}

/** Writes pairs of a map. */
function writeFields(client: Caller, fields: Record<string, string | number>): void {
  for (const [name, value] of Object.entries(fields)) {
    client.bulk(name);
    if (typeof value === "number") client.int(value);
    else client.bulk(value);
  }
}

function writeSelector(client: Caller, selector: Selector): void {
  for (const [kind, rules] of Object.entries(selector.describe())) {
    client.bulk(kind);
    client.bulk(rules.join(" "));
  }
}

function getUser(client: Caller, args: string[]): void {
  const user = client.engine.acl.get(args[2]!);
  if (user === undefined) return client.null();
  const [root, ...others] = user.selectors;
  const flags = user.flags();
  client.map(6);
  client.bulk("flags");
  client.set(flags.length);
  for (const flag of flags) client.bulk(flag);
  client.bulk("passwords");
  client.bulks([...user.hashes]);
  writeSelector(client, root!);
  client.bulk("selectors");
  client.array(others.length);
  for (const selector of others) {
    client.map(3);
    writeSelector(client, selector);
  }
}

function listUsers(client: Caller): void {
  client.bulks(client.engine.acl.all().map(String));
}

function listNames(client: Caller): void {
  client.bulks(client.engine.acl.all().map(({ name }) => name));
}

function listCategory(client: Caller, args: string[]): void {
  const name = optionalArgument(args);
  const { categories } = client.engine.commands;
  if (name === undefined) return client.bulks(categories.map((each) => each.slice(1)));
  const category = `@${name.toLowerCase()}`;
  if (!categories.includes(category)) {
    throw new CommandError(`ERR Unknown category '${name.slice(0, 128)}'`);
  }
  const found = client.engine.commands.everything().filter((each) =>
    each.categories.includes(category)
  );
  client.bulks(found.map(({ fullName }) => fullName));
}

function generatePassword(client: Caller, args: string[]): void {
  const bits = integer(optionalArgument(args) ?? "256");
  if (bits <= 0 || bits > MAX_PASSWORD_BITS) {
    throw new CommandError(
      "ERR ACL GENPASS argument must be the number of bits for the output password, " +
        `a positive number up to ${MAX_PASSWORD_BITS}`,
    );
  }
  client.bulk(randomBytes(Math.ceil(bits / 8)).toString("hex").slice(0, Math.ceil(bits / 4)));
}

function showLog(client: Caller, args: string[]): void {
  const { acl: { log }, now } = client.engine;
  const argument = optionalArgument(args) ?? "10";
  if (argument.toLowerCase() === "reset") {
    log.entries.length = 0;
    return client.ok();
  }
  const entries = log.entries.slice(0, Math.max(0, integer(argument)));
  client.array(entries.length);
  for (const { count, reason, context, object, username, ...entry } of entries) {
    client.map(10);
    writeFields(client, { count, reason, context, object, username });
    client.bulk("age-seconds");
    client.double((now - entry.updatedMs) / 1000);
    writeFields(client, {
      "client-info": entry.clientInfo,
      "entry-id": entry.id,
      "timestamp-created": entry.createdMs,
      "timestamp-last-updated": entry.updatedMs,
    });
  }
}

function dryRun(client: Caller, [, , name, ...request]: string[]): void {
  const { acl, commands } = client.engine;
  const user = acl.get(name!);
  if (user === undefined) throw new CommandError(`ERR User '${name}' not found`);
  const command = commands.lookup(request);
  if (command === undefined) throw new CommandError(`ERR Command '${request[0]}' not found`);
  if (!fitsArity(command, request)) throw new CommandError(wrongArity(command));
  const denial = user.denial(command, request);
  if (denial === undefined) client.ok();
  else client.bulk(explain(user, denial, true));
}

const ROWS: readonly CommandRow[] = [
  ["cat", -2, "slt", NO_KEYS, listCategory, "The categories, or the commands of one"],
  ["deluser", -3, "aslt", NO_KEYS, deleteUsers, "Deletes users and ends their connections"],
  ["dryrun", -4, "aslt", NO_KEYS, dryRun, "Tells whether a user may make a request"],
  ["genpass", -2, "slt", NO_KEYS, generatePassword, "A random password"],
  ["getuser", 3, "aslt", NO_KEYS, getUser, "The rules of a user"],
  ["list", 2, "aslt", NO_KEYS, listUsers, "The rules of all users"],
  ["load", 2, "aslt", NO_KEYS, changing(loadAclFile), "Reads the users from the ACL file"],
  ["log", -2, "aslt", NO_KEYS, showLog, "Denied requests and failed logins"],
  ["save", 2, "aslt", NO_KEYS, changing(saveAclFile), "Writes the users to the ACL file"],
  ["setuser", -3, "aslt", NO_KEYS, changing(setUser), "Creates or changes a user"],
  ["users", 2, "aslt", NO_KEYS, listNames, "The names of all users"],
  ["whoami", 2, "slt", NO_KEYS, (c) => c.bulk(c.user.name), "The user of the connection"],
];
const HELP = ROWS.flatMap((row) => [row[0].toUpperCase(), `    ${row[5]}.`]);

/** Subcommands of ACL. */
export const ACL_COMMANDS: readonly CommandRow[] = [
  ...ROWS,
  helpRow("ACL", HELP),
];
