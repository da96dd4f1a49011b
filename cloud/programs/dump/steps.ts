/** Turns the entries of a dump into the steps that restore it, for a script or for a server. */
import { quoteText } from "../../../orm/internal.ts";
import type { Options } from "../_getopt.ts";
import { Failure } from "../errors.ts";
import { type Entry, isOfDatabase, SESSION_TYPES } from "./archive.ts";
import { type PlannedStep, type SessionState, type Step, withSettings } from "./session_state.ts";
import { banner, type Quote, quoteIfNeeded } from "./sql_text.ts";

export interface RestoreOptions {
  readonly drops: boolean;
  readonly dropsIfExists: boolean;
  readonly createsDatabase: boolean;
  /** How objects get their owners. */
  readonly ownership: "alter" | "session" | "none";
  readonly disablesTriggers: boolean;
  /** The role that disables triggers. */
  readonly superuser: string | undefined;
  readonly hasRowSecurity: boolean;
  readonly setsTablespaces: boolean;
  readonly setsAccessMethods: boolean;
  readonly isAtomic: boolean;
  readonly quote: Quote;
}

type OptionName =
  | "clean"
  | "if-exists"
  | "no-owner"
  | "use-set-session-authorization"
  | "disable-triggers"
  | "superuser"
  | "enable-row-security"
  | "no-tablespaces"
  | "no-table-access-method";

/** The types of objects whose `DROP` becomes `ALTER … OWNER TO`. */
const OWNED_TYPE = new RegExp(
  "^(?:AGGREGATE|COLLATION|CONVERSION|DATABASE|DOMAIN|EVENT TRIGGER|FOREIGN DATA WRAPPER|" +
    "(?:FOREIGN )?TABLE|FUNCTION|(?:MATERIALIZED )?VIEW|OPERATOR(?: CLASS| FAMILY)?|PROCEDURE|" +
    "PROCEDURAL LANGUAGE|PUBLICATION|SEQUENCE|SERVER|STATISTICS|SUBSCRIPTION|TYPE|" +
    "TEXT SEARCH (?:CONFIGURATION|DICTIONARY))$",
);
/** The versions from which scripts set `transaction_timeout`, and give views to owners as views. */
const SINCE = { transactionTimeout: 17, alterView: 16 };
const PRIVILEGE_TYPES = ["ACL", "DEFAULT ACL"];
/** The types of entries that are held back until the end, phase by phase. */
const CLOSING_PHASES: readonly (readonly string[])[] = [
  // They may take rights from the role that restores.
  PRIVILEGE_TYPES,
  // The one would fire for the rest, and the other is read with its owner's privileges.
  ["EVENT TRIGGER", "MATERIALIZED VIEW DATA"],
];
/** The types of entries that are in the phase of their object. */
const NOTE_TYPES = ["COMMENT", "SECURITY LABEL"];
/** The role that has logged in. */
const LOGIN_ROLE = "DEFAULT";

/** All that the steps of an entry depend on, beside the entry. */
interface Context extends RestoreOptions {
  readonly version: number;
  /** The statements of the entries that set up a session, by their types. */
  readonly session: ReadonlyMap<string, string>;
}

/** @throws {Failure} If the options contradict each other. */
export function restoreOptionsOf(
  options: Pick<Options<OptionName>, "has" | "get">,
  hasSchema: boolean,
): RestoreOptions {
  const drops = options.has("clean");
  if (drops && !hasSchema) throw new Failure("error: --clean does not go with --data-only");
  if (options.has("if-exists") && !drops) throw new Failure("error: --if-exists needs --clean");

  const way = options.has("use-set-session-authorization") ? "session" : "alter";
  return {
    drops,
    dropsIfExists: options.has("if-exists"),
    createsDatabase: false,
    ownership: options.has("no-owner") ? "none" : way,
    disablesTriggers: options.has("disable-triggers") && !hasSchema,
    superuser: options.get("superuser"),
    hasRowSecurity: options.has("enable-row-security"),
    setsTablespaces: !options.has("no-tablespaces"),
    setsAccessMethods: !options.has("no-table-access-method"),
    isAtomic: false,
    quote: quoteIfNeeded,
  };
}

function withIfExists(drop: string): string {
  if (drop.startsWith("SELECT pg_catalog.lo_unlink(")) {
    return drop.replace(
      /\(('\d+')\)/g,
      "(oid) FROM pg_catalog.pg_largeobject_metadata WHERE oid = $1",
    );
  }
  if (drop.startsWith("ALTER ")) {
    return drop.replace(/^ALTER (?:FOREIGN )?TABLE /, "$&IF EXISTS ")
      .replace(/^(?:"[^"]*"|[^"])*? DROP CONSTRAINT /, "$&IF EXISTS ");
  }
  // A name that needs no quotes has no capitals.
  return drop.replace(/^DROP (?:(?!FOR )[A-Z]+ )+/, "$&IF EXISTS ");
}

/** Returns the beginnings of the statements that give an entry's objects to their owner. */
function alterationsOf(
  { type, name, create, drop }: Entry,
  version: number,
  quote: Quote,
): string[] {
  if (type === "SCHEMA") return [`ALTER SCHEMA ${quote(name)}`];
  if (type === "BLOB" || type === "BLOB METADATA") {
    return (create.match(/\d+/g) ?? []).map((oid) => `ALTER LARGE OBJECT ${oid}`);
  }
  if (!OWNED_TYPE.test(type) || !drop?.startsWith("DROP ")) return [];

  const subject = drop.slice("DROP ".length).replace(/(?: CASCADE)?;\s*$/, "");
  const isAsTable = version < SINCE.alterView && /VIEW$|^SEQUENCE$/.test(type);
  return [`ALTER ${isAsTable ? subject.replace(type, "TABLE") : subject}`];
}

function inPhases(entries: readonly Entry[]): Entry[] {
  const typesById = new Map(entries.map(({ id, type }) => [id, type]));
  const decidingType = ({ type, needs }: Entry) =>
    NOTE_TYPES.includes(type) ? typesById.get(needs[0] ?? 0) ?? type : type;

  const closing = new Set(
    CLOSING_PHASES.flatMap((types) =>
      entries.filter((entry) => types.includes(decidingType(entry)))
    ),
  );
  return [...entries.filter((entry) => !closing.has(entry)), ...closing];
}

function preamble({ version, session, hasRowSecurity }: Context): Step {
  const lines = [
    "SET statement_timeout = 0;\n",
    "SET lock_timeout = 0;\n",
    "SET idle_in_transaction_session_timeout = 0;\n",
    version >= SINCE.transactionTimeout ? "SET transaction_timeout = 0;\n" : "",
    session.get("ENCODING"),
    session.get("STDSTRINGS")?.replaceAll("'", ""),
    session.get("SEARCHPATH"),
    "SET check_function_bodies = false;\n",
    "SET xmloption = content;\n",
    "SET client_min_messages = warning;\n",
    `SET row_security = ${hasRowSecurity ? "on" : "off"};\n\n`,
  ];
  return { kind: "sql", text: lines.join("") };
}

function inTransaction(steps: readonly PlannedStep[]): PlannedStep[] {
  return [{ kind: "sql", text: "BEGIN;\n\n" }, ...steps, { kind: "sql", text: "COMMIT;\n\n" }];
}

/** Returns whether an entry is for the `public` that a database has already: its text is a comment. */
function isExistingSchema({ type, create }: Entry): boolean {
  return type === "SCHEMA" && create.startsWith("--");
}

/** Returns the state that any statement about an entry's object needs. */
function accessState(entry: Entry, { ownership, session, quote }: Context): SessionState {
  const { owner, schema } = entry;
  // An extension has no owner, and a role cannot take an existing schema for itself.
  const role = owner && !isExistingSchema(entry) ? quoteText(owner) : LOGIN_ROLE;
  // The statements of an archive that does not clear the search path leave out their schema.
  const needsPath = schema !== undefined && !session.has("SEARCHPATH");
  return {
    role: ownership === "session" ? role : undefined,
    searchPath: needsPath ? `${quote(schema)}, pg_catalog` : undefined,
  };
}

function creationState(entry: Entry, context: Context): SessionState {
  const { tablespace, accessMethod } = entry;
  const { setsTablespaces, setsAccessMethods, quote } = context;
  const state = accessState(entry, context);
  if (setsTablespaces && tablespace !== undefined) {
    state.tablespace = tablespace === "" ? "''" : quote(tablespace);
  }
  if (setsAccessMethods && accessMethod !== undefined) state.accessMethod = quote(accessMethod);
  return state;
}

function dropSteps(entry: Entry, context: Context): PlannedStep[] {
  if (entry.drop === undefined) return [];
  const text = context.dropsIfExists ? withIfExists(entry.drop) : entry.drop;
  return [{ kind: "sql", text, entry, state: accessState(entry, context) }];
}

function heading(entry: Entry, { ownership }: Context): Step {
  const { name, type, schema = "-", hasData } = entry;
  const owner = ownership === "none" ? "-" : entry.owner ?? "-";
  const text = `Name: ${name}; Type: ${type}; Schema: ${schema}; Owner: ${owner}`;
  return { kind: "comment", text: banner(hasData ? `Data for ${text}` : text) };
}

function ownerSteps(entry: Entry, { ownership, version, quote }: Context): Step[] {
  const { owner } = entry;
  const isAltered = ownership === "alter" || ownership === "session" && isExistingSchema(entry);
  if (!isAltered || !owner) return [];

  const lines = alterationsOf(entry, version, quote)
    .map((start) => `${start} OWNER TO ${quote(owner)};\n`);
  return lines.length === 0 ? [] : [{ kind: "sql", text: `${lines.join("")}\n`, entry }];
}

function definitionSteps(entry: Entry, context: Context): PlannedStep[] {
  const { type, name, create } = entry;
  // A grant by another role than the owner is made as that role.
  const disturbs = PRIVILEGE_TYPES.includes(type) ? "role" : undefined;
  const steps: PlannedStep[] = [
    { kind: "sql", text: `${create}\n\n`, entry, disturbs },
    ...ownerSteps(entry, context),
  ];

  // A database's settings apply to new sessions.
  if (!type.startsWith("DATABASE")) return steps;
  return [...steps, { kind: "connect", database: name }, preamble(context)];
}

function dataSteps(entry: Entry, context: Context): PlannedStep[] {
  const { disablesTriggers, superuser, isAtomic, quote } = context;
  if (entry.type === "BLOBS") {
    const filling: Step[] = [{ kind: "large objects", entry }];
    return isAtomic ? filling : inTransaction(filling);
  }

  const rows: PlannedStep = { kind: "rows", entry, state: accessState(entry, context) };
  if (!disablesTriggers) return [rows];

  const table = `${quote(entry.schema ?? "")}.${quote(entry.name)}`;
  const triggers = (verb: string): PlannedStep => ({
    kind: "sql",
    text: `ALTER TABLE ${table} ${verb} TRIGGER ALL;\n\n`,
    entry,
    state: { role: superuser ? quoteText(superuser) : undefined },
  });
  return [triggers("DISABLE"), rows, triggers("ENABLE")];
}

/** The heading has the entry's state, since a script has the settings above it. */
function entrySteps(entry: Entry, context: Context): PlannedStep[] {
  return [
    { ...heading(entry, context), state: creationState(entry, context) },
    ...entry.hasData ? dataSteps(entry, context) : definitionSteps(entry, context),
  ];
}

/** @param version That of the server which the steps are for, such as 15. */
export function stepsOf(
  entries: readonly Entry[],
  options: RestoreOptions,
  version: number,
): Step[] {
  const { drops, createsDatabase, isAtomic } = options;
  const isOfSession = ({ type }: Entry) => SESSION_TYPES.includes(type);
  const session = new Map(entries.filter(isOfSession).map(({ type, create }) => [type, create]));
  const context = { ...options, version, session };

  const wanted = entries.filter((entry) =>
    !isOfSession(entry) && (createsDatabase || !isOfDatabase(entry))
  );
  const dropped = wanted.filter((entry) => drops && (!createsDatabase || isOfDatabase(entry)));
  const plan = [
    preamble(context),
    ...dropped.toReversed().flatMap((entry) => dropSteps(entry, context)),
    ...inPhases(wanted).flatMap((entry) => entrySteps(entry, context)),
  ];
  return withSettings(isAtomic ? inTransaction(plan) : plan);
}
