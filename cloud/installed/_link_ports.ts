/**
 * Changes the ports in the links that `_link_guard.ts` cannot guard: subscriptions, and links with `options` of
 * their own. A link to the server's address in a container loses its port, and so reaches the server or fork that
 * opens it. One to a server outside the run gets a port that libpq refuses. Neither fails a statement that only
 * defines a link. The syntax is that of libpq's manual, "Connection Strings".
 */
import { LOCAL_NAMES } from "../host/surroundings.ts";
import { withoutComments } from "./_sql_comments.ts";

/** libpq's error quotes it. */
export const REFUSED_PORT = "groundwork_links_reach_only_servers_of_the_test_run";

/** Spares most statements the search for comments. */
const MAY_MENTION_LINKS = /dblink|subscription|server|postgres_fdw/i;
const MENTIONS_LINKS =
  /dblink\w*"?\s*\(|\b(?:create|alter)\s+(?:subscription|server)\b|(?:extension|not exists|wrapper)\s+"?(?:dblink|postgres_fdw)/i;
const SUBSCRIPTION = /\b(?:create|alter)\s+subscription\b|\bsubscription\s+\S+\s+connection\b/i;
const FOREIGN_SERVER = /\b(?:create|alter)\s+server\b/i;
/** Options begin with a dash, unless the statement computes them. */
const OWN_OPTIONS = /\boptions(?:\s*=[\s'\\]*(?:[-%]|\|\|)|"?\s+(?:E?'[\s']*-|%))/i;
const ANY_OPTIONS = /\boptions(?:\s*=|"?\s+')/i;

const KEYWORD = String
  .raw`(?:host|hostaddr|port|dbname|user|password|passfile|options|service|replication|client_encoding|channel_binding|require\w+|load_balance_hosts|\w+_(?:timeout|name|attrs|version)|(?:keepalives|ssl|gss|krb)\w*)`;
/** A quote inside a literal is doubled. Text between two literals, as in `' || name || '`, passes for a value. */
const VALUE = String.raw`(?:(?:\\?')+[^']*(?:\\?')+|(?:\\+ |[^\s'$])*)`;
/** The settings at the start of a literal. */
const SETTINGS = String.raw`(?<=['$])(?:\s*${KEYWORD}\s*=\s*${VALUE})+`;
const HOST_SETTING = /\bhost(?:addr)?\s*=[\s'\\]*(?<hosts>[\w.:,/-]*)/g;
const PORT_SETTING = /\bport\s*=\s*(?<quote>(?:\\?')*)(?<ports>\d[\d,]*)\k<quote>/g;

const URL =
  /(?<start>postgres(?:ql)?:\/\/(?:[^\s'/@]*@)?)(?<addresses>[^\s'/?$]*)(?<rest>[^\s'$]*)/g;
const URL_PORT = /:(?<port>\d+)$/;
const QUERY_PORT = /(?<=[?&])port=(?<ports>\d[\d,]*)&?/g;

const HOST_OPTION = /\bhost(?:addr)?"?\s+'+(?<hosts>[^']*)/gi;
const PORT_OPTION = /(?<=\bport"?\s+'+)\d[\d,]*(?=')/gi;

/** The ports and names that a server's links may have. */
export interface LinkRules {
  /** The name of its service. */
  readonly name: string | undefined;
  /** Its port in a container. */
  readonly usualPort: number;
  /** The port that it listens on, until it is forked or reset. */
  readonly port: number;
  /** Tells whether links may reach a port of this machine. */
  mayReach(port: number): boolean;
}

type Fate = "keep" | "self" | "refuse";
type Groups = Readonly<Record<string, string>>;

/** @param ports They have commas between them. */
function fateOf(hosts: readonly string[], ports: string, rules: LinkRules): Fate {
  const numbers = ports.split(",").filter(Boolean).map(Number);
  const isLocal = (host: string) =>
    host === "" || /^(?:\/|%2F)/i.test(host) || LOCAL_NAMES.test(host.toLowerCase());

  if (!hosts.every((host) => isLocal(host) || host === rules.name)) return "refuse";
  if (numbers.every((port) => rules.mayReach(port))) return "keep";
  return numbers.every((port) => port === rules.usualPort) ? "self" : "refuse";
}

function hostsIn(text: string, pattern: RegExp): string[] {
  return [...text.matchAll(pattern)].flatMap(({ groups }) => groups!["hosts"]!.split(","));
}

function confineSettings(settings: string, rules: LinkRules): string {
  const hosts = hostsIn(settings, HOST_SETTING);
  return settings.replace(PORT_SETTING, (setting, ...rest) => {
    const fate = fateOf(hosts, (rest.at(-1) as Groups)["ports"]!, rules);
    return { keep: setting, self: "", refuse: `port=${REFUSED_PORT}` }[fate];
  });
}

function confineUrl({ start, addresses, rest }: Groups, rules: LinkRules): string {
  const list = addresses!.split(",");
  const written = list.map((address) => address.replace(URL_PORT, ""));
  const hosts = [
    ...written.map((host) => host.replace(/^\[|\]$/g, "")),
    ...hostsIn(rest!, HOST_SETTING),
  ];

  const ports = list.map((address) => URL_PORT.exec(address)?.groups?.["port"] ?? "").join(",");
  const fate = /\d/.test(ports) ? fateOf(hosts, ports, rules) : "keep";
  const refused = written.map((host) => `${host}:${REFUSED_PORT}`);
  const confined = { keep: list, self: written, refuse: refused }[fate].join(",");

  const query = rest!.replace(QUERY_PORT, (parameter, ports: string) => {
    const refusal = parameter.replace(ports, REFUSED_PORT);
    return { keep: parameter, self: "", refuse: refusal }[fateOf(hosts, ports, rules)];
  });
  return `${start}${confined}${query}`;
}

/** @param isGuarded Whether an outside server would refuse it anyway. A later statement may still add `options`. */
function confineServer(statement: string, isGuarded: boolean, rules: LinkRules): string {
  const hosts = hostsIn(statement, HOST_OPTION);
  return statement.replace(PORT_OPTION, (ports) => {
    const fate = fateOf(hosts, ports, rules);
    if (fate === "keep" || (fate === "refuse" && isGuarded)) return ports;

    // A later statement may set or drop the option, so it stays. `_stored_links.ts` removes it before a copy.
    return fate === "self" ? String(rules.port) : REFUSED_PORT;
  });
}

function confineStatement(statement: string, rules: LinkRules): string {
  const hasOwnOptions = OWN_OPTIONS.test(statement);
  // Empty options reach an outside server on purpose.
  if (!hasOwnOptions && ANY_OPTIONS.test(statement)) return statement;

  const confined = FOREIGN_SERVER.test(statement)
    ? confineServer(statement, !hasOwnOptions, rules)
    : statement;
  if (!hasOwnOptions && !SUBSCRIPTION.test(statement)) return confined;
  return confined
    .replace(new RegExp(SETTINGS, "g"), (settings) => confineSettings(settings, rules))
    .replace(URL, (...match) => confineUrl(match.at(-1) as Groups, rules));
}

/** Tells whether SQL sets up or opens a link. */
export function mentionsLinks(sql: string): boolean {
  return MAY_MENTION_LINKS.test(sql) && MENTIONS_LINKS.test(withoutComments(sql).text);
}

/** Returns SQL in which no such link has the port of a server outside the run. */
export function confineLinks(sql: string, rules: LinkRules): string {
  if (!mentionsLinks(sql)) return sql;

  const { text, restore } = withoutComments(sql);
  // A password may contain a semicolon, but hardly one before a space.
  const statements = text.split(/(?<=;)(?=\s)/);
  return restore(statements.map((statement) => confineStatement(statement, rules)).join(""));
}

/** Does the same for the value of a parameter, in a statement that mentions links. */
export function confineParameter(value: string, rules: LinkRules): string {
  return confineStatement(`'${value}`, rules).slice(1);
}
