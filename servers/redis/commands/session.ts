/** Commands on the connection: transactions, subscriptions, authentication, CLIENT. */
import { getOrInsert } from "../../../_internal/get_or_insert.ts";
import { listModules } from "../_modules.ts";
import type { Client } from "../_client.ts";
import { describe } from "../_client_info.ts";
import type { Command } from "../_command.ts";
import { removeFrom } from "../_pubsub.ts";
import { helpRow } from "./help.ts";
import { dbOf } from "./keys.ts";
import { integer, positive, timeoutMs } from "./args.ts";
import { globMatch } from "../_glob.ts";
import { parseInteger } from "../data/numbers.ts";
import { CommandError, SYNTAX_ERROR } from "../data/values.ts";
import { ALL_KEYS, type Caller, type CommandRow, NO_KEYS, ONE_KEY } from "./caller.ts";
import { onlyIf, type Option, OptionTable, valued } from "./_options.ts";

const RULES_CHANGED =
  "NOPERM ACLs rules changed between the moment the transaction was accumulated and the EXEC " +
  "call. The user now has no permission to ";
const NO_PERMISSION = {
  command: "execute the command or subcommand",
  key: "touch the specified keys",
  channel: "access one of the channels used as arguments",
};

function multi(client: Caller): void {
  if (client.queue !== null) throw new CommandError("ERR MULTI calls can not be nested");
  client.queue = [];
  client.queueFailed = false;
  client.ok();
}

function exec(client: Caller): void {
  const queue = client.queue;
  if (queue === null) throw new CommandError("ERR EXEC without MULTI");
  if (client.queueFailed) {
    client.leaveTransaction();
    throw new CommandError("EXECABORT Transaction discarded because of previous errors.");
  }
  for (const { db, key } of client.watching) {
    const wasLive = db.watched.get(key)!.get(client);
    if (wasLive && db.isExpired(key)) client.dirtyWatch = true;
  }
  if (client.dirtyWatch) {
    client.leaveTransaction();
    return client.nullArray();
  }
  client.unwatch();
  client.queue = null;
  client.queueBytes = 0;
  client.inExec = true;
  client.array(queue.length);
  runQueue(client, queue, 0, client.errors);
}

/** Runs the commands of a transaction; goes on after one that has given way to the event loop. */
function runQueue(
  client: Caller,
  queue: { command: Command; args: string[] }[],
  from: number,
  errors: number,
): void {
  const { engine } = client;
  for (let i = from; i < queue.length; i++) {
    const { command, args } = queue[i]!;
    const denial = engine.acl.check(client, command, args);
    if (denial === undefined) engine.dispatcher.call(client, command, args);
    else client.error(RULES_CHANGED + NO_PERMISSION[denial.reason]);
    if (engine.suspension.hasGivenWay) {
      return engine.suspension.afterwards(() => runQueue(client, queue, i + 1, errors));
    }
  }
  client.inExec = false;
  // Errors of its commands are theirs: EXEC itself has not failed.
  client.errors = errors;
}

function watch(client: Caller, args: string[]): void {
  if (client.queue !== null) throw new CommandError("ERR WATCH inside MULTI is not allowed");
  const { db } = client;
  if (!client.dirtyWatch) {
    for (const key of args.slice(1)) {
      let watchers = db.watched.get(key);
      if (watchers?.has(client)) continue;
      client.watching.push({ db, key });
      if (watchers === undefined) db.watched.set(key, watchers = new Map<Client, boolean>());
      watchers.set(client, db.isLive(key));
    }
  }
  client.ok();
}

type Table = Map<string, Set<Client>>;

function subscribe(
  client: Caller,
  args: string[],
  table: Table,
  own: Set<string>,
  kind: string,
): void {
  if (client.inExec && client.resp === 2 && client.transport === null) return;
  for (const channel of args.slice(1)) {
    if (!own.has(channel)) {
      own.add(channel);
      let clients = table.get(channel);
      if (clients === undefined) table.set(channel, clients = new Set<Client>());
      clients.add(client);
    }
    client.push(3);
    client.bulk(kind);
    client.bulk(channel);
    client.int(countOf(client, kind));
  }
}

function countOf(client: Caller, kind: string): number {
  return kind === "ssubscribe" || kind === "sunsubscribe"
    ? client.shardChannels.size
    : client.channels.size + client.patterns.size;
}

function unsubscribe(
  client: Caller,
  args: string[],
  table: Table,
  own: Set<string>,
  kind: string,
): void {
  const channels = args.length > 1 ? args.slice(1) : [...own];
  if (channels.length === 0) {
    client.push(3);
    client.bulk(kind);
    client.null();
    client.int(countOf(client, kind));
    return;
  }
  for (const channel of channels) {
    if (own.delete(channel)) removeFrom(table, channel, client);
    client.push(3);
    client.bulk(kind);
    client.bulk(channel);
    client.int(countOf(client, kind));
  }
}

function publish(client: Caller, args: string[]): void {
  const { engine } = client;
  client.int(engine.pubsub.publish(args[1]!, args[2]!));
  if (engine.effects.feed !== null) engine.effects.add(client.db.index, args);
}

function spublish(client: Caller, args: string[]): void {
  const { engine } = client;
  if (engine.effects.feed !== null) engine.effects.add(client.db.index, args);
  client.int(engine.pubsub.publishToShard(args[1]!, args[2]!));
}

function channelList(client: Caller, args: string[], table: Table): void {
  const pattern = args[2];
  const names = [...table.keys()];
  client.bulks(pattern === undefined ? names : names.filter((name) => globMatch(pattern, name)));
}

function counts(client: Caller, args: string[], table: Table): void {
  client.array((args.length - 2) * 2);
  for (const channel of args.slice(2)) {
    client.bulk(channel);
    client.int(table.get(channel)?.size ?? 0);
  }
}

/** Keeps the arguments of the running command out of the logs. */
function redact({ engine }: Caller, args: string[]): void {
  engine.timing.redacted = args.map((arg, i) => i === 0 ? arg : "(redacted)");
}

function auth(client: Caller, args: string[]): void {
  const { engine } = client;
  redact(client, args);
  if (args.length > 3) throw SYNTAX_ERROR;
  if (args.length === 2 && engine.acl.defaultUser.noPassword) {
    throw new CommandError(
      "ERR AUTH <password> called without any password configured for the default user. " +
        "Are you sure your configuration is correct?",
    );
  }
  engine.acl.logIn(client, args.length === 3 ? args[1]! : "default", args[args.length - 1]!);
  client.ok();
}

function checkName(name: string, what: string): void {
  if (/[^\x21-\x7e]/.test(name)) {
    throw new CommandError(`ERR ${what} cannot contain spaces, newlines or special characters.`);
  }
}

const BAD_PROTOCOL = new CommandError("ERR Protocol version is not an integer or out of range");

function parseProtocol(text: string): 2 | 3 {
  const version = integer(text, BAD_PROTOCOL);
  if (version === 2 || version === 3) return version;
  throw new CommandError("NOPROTO unsupported protocol version");
}

interface Handshake {
  readonly args: string[];
  name: string;
  login?: { user: string; password: string };
}

const HELLO_OPTIONS = new OptionTable<Handshake>({
  auth: {
    operands: 2,
    apply(handshake, [user, password], client) {
      redact(client, handshake.args);
      handshake.login = { user: user!, password: password! };
    },
  },
  setname: valued("name", (name) => {
    checkName(name, "Client names");
    return name;
  }),
}, (word) => new CommandError(`ERR Syntax error in HELLO option '${word}'`));

function requireLogin(client: Caller, { login }: Handshake): void {
  const { engine } = client;
  if (login !== undefined) engine.acl.logIn(client, login.user, login.password);
  if (engine.acl.needsAuth(client)) {
    throw new CommandError(
      "NOAUTH HELLO must be called with the client already authenticated, so send AUTH " +
        "first, or add AUTH with a user and a password to HELLO",
    );
  }
}

function hello(client: Caller, args: string[]): void {
  const protocol = args[1] === undefined ? client.resp : parseProtocol(args[1]);
  const handshake = HELLO_OPTIONS.read(client, args, 2, { args, name: client.name });
  requireLogin(client, handshake);

  client.resp = protocol;
  client.name = handshake.name;
  describeServer(client);
}

function describeServer(client: Caller): void {
  const { engine } = client;
  client.map(7);
  client.field("server", "redis");
  client.field("version", client.engine.config.version.text);
  client.field("proto", client.resp);
  client.field("id", client.id);
  client.field("mode", engine.cluster === null ? "standalone" : "cluster");
  client.field("role", client.engine.isReplica ? "replica" : "master");
  client.bulk("modules");
  listModules(client, engine);
}

function ping(client: Caller, args: string[]): void {
  if (args.length > 2) throw new CommandError("ERR wrong number of arguments for 'ping' command");
  if (client.resp === 2 && client.subscribed) {
    client.array(2);
    client.bulk("pong");
    client.bulk(args[1] ?? "");
  } else if (args.length === 2) client.bulk(args[1]!);
  else client.simple("PONG");
}

function reset(client: Caller): void {
  const { engine } = client;
  client.leaveTransaction();
  engine.pubsub.drop(client);
  engine.monitors.delete(client);
  client.monitor = false;
  engine.tracking.disable(client);
  client.db = engine.dbs[0]!;
  client.resp = 2;
  client.name = "";
  client.noEvict =
    client.noTouch =
    client.readsReplica =
    client.asking =
      false;
  client.replyMode = "on";
  engine.acl.logOut(client);
  client.simple("RESET");
}

function kindOf(client: Client): string {
  if (client.role !== "normal") return client.role;
  return client.monitor ? "replica" : client.subscribed ? "pubsub" : "normal";
}

function clientType(text: string): string {
  const kind = text.toLowerCase();
  if (kind === "slave") return "replica";
  if (kind === "master") return "primary";
  if (["normal", "replica", "pubsub", "primary"].includes(kind)) return kind;
  throw new CommandError(`ERR Unknown client type '${text}'`);
}

type ClientTest = (candidate: Client) => boolean;

function hasType(text: string): ClientTest {
  const kind = clientType(text);
  return (candidate) => kindOf(candidate) === kind;
}

const BAD_CLIENT_ID = new CommandError("ERR Invalid client ID");

/** Returns the clients that the words after CLIENT LIST select. */
function listedClients(
  { engine: { clients } }: Caller,
  [keyword, ...operands]: string[],
): Client[] {
  if (keyword === undefined) return [...clients.values()];
  if (operands.length === 0) throw SYNTAX_ERROR;

  const selector = keyword.toLowerCase();
  if (selector === "id") {
    return operands.flatMap((id) => clients.get(integer(id, BAD_CLIENT_ID)) ?? []);
  }
  if (selector !== "type" || operands.length > 1) throw SYNTAX_ERROR;
  return [...clients.values()].filter(hasType(operands[0]!));
}

function list(client: Caller, args: string[]): void {
  const lines = listedClients(client, args.slice(2)).map((each) => describe(each) + "\n");
  client.verbatim(lines.join(""));
}

/** The clients that CLIENT KILL ends: those that pass all tests. */
interface Selection {
  readonly tests: ClientTest[];
  includesCaller?: boolean;
}

function criterion(testOf: (text: string, client: Caller) => ClientTest): Option<Selection> {
  return { operands: 1, apply: ({ tests }, [text], client) => tests.push(testOf(text!, client)) };
}

function hasAddress(address: string): ClientTest {
  return ({ transport }) => transport?.peer === address;
}

function hasAge(text: string, { engine }: Caller): ClientTest {
  if (parseInteger(text) === undefined) {
    throw new CommandError("ERR maxage is not an integer or out of range");
  }
  const latest = engine.now - positive(text, "maxage") * 1000;
  return ({ created }) => created <= latest;
}

function isYes(text: string): boolean {
  const answer = text.toLowerCase();
  if (answer !== "yes" && answer !== "no") throw SYNTAX_ERROR;
  return answer === "yes";
}

const KILL_OPTIONS = new OptionTable<Selection>({
  addr: criterion(hasAddress),
  id: criterion((text) => {
    const wanted = positive(text, "client-id");
    return ({ id }) => id === wanted;
  }),
  laddr: criterion((address) => ({ transport }) => transport?.local === address),
  maxage: onlyIf((_, { engine }) => engine.config.version.accepts("7.4"), criterion(hasAge)),
  skipme: valued("includesCaller", (text) => !isYes(text)),
  type: criterion(hasType),
  user: criterion((name, { engine }) => {
    if (engine.acl.get(name) === undefined) throw new CommandError(`ERR No such user '${name}'`);
    return ({ user }) => user.name === name;
  }),
});

function killByAddress(client: Caller, address: string): void {
  const match = [...client.engine.clients.values()].find(hasAddress(address));
  if (match === undefined) throw new CommandError("ERR No such client");
  match.kill();
  client.ok();
}

function kill(client: Caller, args: string[]): void {
  if (args.length === 3) return killByAddress(client, args[2]!);
  const { tests, includesCaller } = KILL_OPTIONS.read(client, args, 2, { tests: [] });
  if (!includesCaller) tests.push((candidate) => candidate !== client);

  const matches = [...client.engine.clients.values()]
    .filter((candidate) => tests.every((test) => test(candidate)));
  for (const match of matches) match.kill();
  client.int(matches.length);
}

function replyMode(client: Caller, args: string[]): void {
  const mode = args[2]!.toLowerCase();
  if (mode === "on") {
    client.replyMode = "on";
    client.ok();
  } else if (mode === "off") client.replyMode = "off";
  else if (mode === "skip") {
    if (client.replyMode === "on") client.replyMode = "skip-next";
  } else throw SYNTAX_ERROR;
}

function unblock(client: Caller, args: string[]): void {
  const id = parseInteger(args[2]!);
  if (id === undefined) throw new CommandError("ERR value is not an integer or out of range");
  const how = args[3]?.toLowerCase() ?? "timeout";
  if (how !== "timeout" && how !== "error") {
    throw new CommandError("ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR");
  }
  const target = client.engine.clients.get(id);
  const blocked = target?.blocked;
  if (target === undefined || blocked === undefined || blocked === null) return client.int(0);
  client.engine.blocking.release(target);
  if (how === "error") {
    target.error("UNBLOCKED client unblocked via CLIENT UNBLOCK");
    blocked.command.failed++;
  } else blocked.timedOut();
  client.int(1);
}

function pause(client: Caller, args: string[]): void {
  const { engine } = client;
  const ms = timeoutMs(args[2]!);
  const mode = args[3]?.toLowerCase() ?? "all";
  if (mode !== "all" && mode !== "write") {
    throw new CommandError("ERR CLIENT PAUSE mode must be WRITE or ALL");
  }
  engine.pause.begin(ms, mode === "write");
  client.ok();
}

const TRACKING_FLAGS = ["bcast", "optin", "optout", "noloop"] as const;

/** The options of CLIENT TRACKING. */
interface TrackingRequest {
  flags: Record<typeof TRACKING_FLAGS[number], boolean>;
  prefixes: string[];
  /** The ID of the client that gets the messages. */
  redirect?: number;
}

function parseTracking({ engine }: Caller, words: string[]): TrackingRequest {
  const flags = { bcast: false, optin: false, optout: false, noloop: false };
  const request: TrackingRequest = { flags, prefixes: [] };

  for (let at = 0; at < words.length; at++) {
    const option = words[at]!.toLowerCase();
    const flag = TRACKING_FLAGS.find((name) => name === option);
    if (flag !== undefined) {
      flags[flag] = true;
      continue;
    }

    const value = words[++at];
    if (value === undefined || (option !== "prefix" && option !== "redirect")) throw SYNTAX_ERROR;
    if (option === "prefix") request.prefixes.push(value);
    else if (request.redirect !== undefined) {
      throw new CommandError("ERR A client can only redirect to a single other client");
    } else if (engine.clients.has(integer(value))) request.redirect = integer(value);
    else throw new CommandError("ERR The client ID you want redirect to does not exist");
  }
  return request;
}

/** Refuses modes that contradict each other or those in force. The first rule broken is reported. */
function checkTrackingModes(current: Caller["tracking"], request: TrackingRequest): void {
  const { bcast, optin, optout } = request.flags;
  const cannotSwitch = (mode: string) =>
    `You can't switch ${mode} before disabling tracking for this client, and then re-enabling it ` +
    "with a different mode.";
  const rules: [isBroken: boolean, message: string][] = [
    [request.prefixes.length > 0 && !bcast, "PREFIX option requires BCAST mode to be enabled"],
    [current.on && current.bcast !== bcast, cannotSwitch("BCAST mode on/off")],
    [bcast && (optin || optout), "OPTIN and OPTOUT are not compatible with BCAST"],
    [optin && optout, "You can't specify both OPTIN mode and OPTOUT mode"],
    [optin ? current.optout : optout && current.optin, cannotSwitch("OPTIN/OPTOUT mode")],
  ];

  const broken = rules.find(([isBroken]) => isBroken);
  if (broken !== undefined) throw new CommandError(`ERR ${broken[1]}`);
}

/** Refuses prefixes under which a client would hear twice of one key. */
function checkPrefixes(existing: readonly string[], added: readonly string[]): void {
  for (const [index, prefix] of added.entries()) {
    const others = [...existing, ...added.slice(index + 1)];
    const at = others.findIndex((other) => other.startsWith(prefix) || prefix.startsWith(other));
    if (at < 0) continue;

    const kind = at < existing.length ? "an existing" : "another provided";
    throw new CommandError(
      `ERR Prefix '${prefix}' overlaps with ${kind} prefix '${others[at]}'. ` +
        "Keep only the shorter one.",
    );
  }
}

function tracking(client: Caller, args: string[]): void {
  const { engine, tracking: state } = client;
  const request = parseTracking(client, args.slice(3));
  if (!onOff(args[2]!)) {
    engine.tracking.disable(client);
    return client.ok();
  }
  checkTrackingModes(state, request);
  checkPrefixes(state.prefixes, request.prefixes);

  Object.assign(state, request.flags);
  state.redirect = request.redirect ?? 0;
  state.redirectBroken = false;
  engine.tracking.enable(client);

  // Without a prefix, a broadcast covers every key.
  if (state.bcast && request.prefixes.length === 0) request.prefixes.push("");
  state.prefixes = [...new Set([...state.prefixes, ...request.prefixes])].sort();
  for (const prefix of request.prefixes) {
    getOrInsert(engine.tracking.prefixes, prefix, () => new Set<Client>()).add(client);
  }
  client.ok();
}

function trackingInfo(client: Caller): void {
  const state = client.tracking;
  const flags = Object.entries({
    on: state.on,
    off: !state.on,
    bcast: state.bcast,
    optin: state.optin,
    optout: state.optout,
    "caching-yes": state.optin && state.caching === true,
    "caching-no": state.optout && state.caching === false,
    noloop: state.noloop,
    "broken_redirect": state.redirectBroken,
  }).flatMap(([name, isSet]) => isSet ? name : []);

  client.map(3);
  client.bulk("flags");
  client.set(flags.length);
  for (const flag of flags) client.bulk(flag);
  client.field("redirect", state.on ? state.redirect : -1);
  client.bulk("prefixes");
  client.bulks(state.prefixes);
}

function caching(client: Caller, args: string[]): void {
  const state = client.tracking;
  if (!state.on) {
    throw new CommandError(
      "ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or OPTOUT mode enabled",
    );
  }

  // The answer has to be the exception to the mode's default.
  const wanted = isYes(args[2]!);
  const mode = wanted ? "optin" : "optout";
  if (!state[mode]) {
    throw new CommandError(
      `ERR CLIENT CACHING ${args[2]!.toUpperCase()} is only valid when tracking is enabled in ` +
        `${mode.toUpperCase()} mode.`,
    );
  }
  state.caching = wanted;
  client.ok();
}

function onOff(text: string): boolean {
  const value = text.toLowerCase();
  if (value === "on") return true;
  if (value === "off") return false;
  throw SYNTAX_ERROR;
}

/** Subcommands of CLIENT. */
export const CLIENT_COMMANDS: readonly CommandRow[] = [
  ["id", 2, "slt", NO_KEYS, (c) => c.int(c.id), "Number of the connection"],
  [
    "getname",
    2,
    "slt",
    NO_KEYS,
    (c) => c.name === "" ? c.null() : c.bulk(c.name),
    "Name of the connection",
  ],
  ["setname", 3, "slt", NO_KEYS, (c, a) => {
    checkName(a[2]!, "Client names");
    c.name = a[2]!;
    c.ok();
  }, "Names the connection"],
  ["setinfo", 4, "slt", NO_KEYS, (c, a) => {
    const what = a[2]!.toLowerCase();
    if (what !== "lib-name" && what !== "lib-ver") {
      throw new CommandError(`ERR Unrecognized option '${a[2]!}'`);
    }
    checkName(a[3]!, what);
    if (what === "lib-name") c.libName = a[3]!;
    else c.libVersion = a[3]!;
    c.ok();
  }, "Tells the client's library"],
  ["info", 2, "slt", NO_KEYS, (c) => c.verbatim(describe(c) + "\n"), "Describes the connection"],
  ["list", -2, "salt", NO_KEYS, list, "Describes all connections"],
  ["kill", -3, "salt", NO_KEYS, kill, "Ends connections"],
  ["reply", 3, "slt", NO_KEYS, replyMode, "Turns replies off or on"],
  ["unblock", -3, "salt", NO_KEYS, unblock, "Ends the waiting of a connection"],
  ["pause", -3, "salt", NO_KEYS, pause, "Suspends commands for a while"],
  ["unpause", 2, "salt", NO_KEYS, (c) => {
    c.engine.pause.until = 0;
    c.ok();
  }, "Ends a pause"],
  ["no-evict", 3, "salt", NO_KEYS, (c, a) => {
    c.noEvict = onOff(a[2]!);
    c.ok();
  }, "Protects the connection from eviction"],
  ["no-touch", 3, "slt", NO_KEYS, (c, a) => {
    c.noTouch = onOff(a[2]!);
    c.ok();
  }, "Lets commands leave access times alone"],
  ["tracking", -3, "slt", NO_KEYS, tracking, "Turns client-side caching on or off"],
  ["trackinginfo", 2, "slt", NO_KEYS, (c) => trackingInfo(c), "State of client-side caching"],
  ["caching", 3, "slt", NO_KEYS, caching, "Chooses whether the next command is tracked"],
  [
    "getredir",
    2,
    "slt",
    NO_KEYS,
    (c) => c.int(c.tracking.on ? c.tracking.redirect : -1),
    "Where invalidations are sent",
  ],
  ["capa", -3, "slt", NO_KEYS, (c) => c.ok(), "Tells what the client can do"],
  helpRow("CLIENT", ["ID", "    Number of the connection.", "LIST", "    All connections."]),
];

/** Subcommands of PUBSUB. */
export const PUBSUB_COMMANDS: readonly CommandRow[] = [
  [
    "channels",
    -2,
    "plt",
    NO_KEYS,
    (c, a) => channelList(c, a, c.engine.pubsub.channels),
    "Channels with subscribers",
  ],
  [
    "numsub",
    -2,
    "plt",
    NO_KEYS,
    (c, a) => counts(c, a, c.engine.pubsub.channels),
    "Subscribers of channels",
  ],
  ["numpat", 2, "plt", NO_KEYS, (c) => c.int(c.engine.pubsub.patterns.size), "Number of patterns"],
  [
    "shardchannels",
    -2,
    "plt",
    NO_KEYS,
    (c, a) => channelList(c, a, c.engine.pubsub.shardChannels),
    "Shard channels with subscribers",
  ],
  [
    "shardnumsub",
    -2,
    "plt",
    NO_KEYS,
    (c, a) => counts(c, a, c.engine.pubsub.shardChannels),
    "Subscribers of shard channels",
  ],
  helpRow("PUBSUB", ["CHANNELS [<pattern>]", "    Channels with subscribers."]),
];

/** The table: transactions. */
export const TRANSACTION_COMMANDS: readonly CommandRow[] = [
  ["multi", 1, "sltFB", NO_KEYS, multi, "Queues the next commands until EXEC"],
  ["exec", 1, "sltL", NO_KEYS, exec, "Runs a transaction"],
  ["discard", 1, "sltFB", NO_KEYS, (c) => {
    if (c.queue === null) throw new CommandError("ERR DISCARD without MULTI");
    c.leaveTransaction();
    c.ok();
  }, "Drops a transaction"],
  ["watch", -2, "sltFB", ALL_KEYS, watch, "Lets the transaction depend on keys"],
  ["unwatch", 1, "sltFB", NO_KEYS, (c) => {
    c.unwatch();
    c.ok();
  }, "Forgets the watched keys"],
];

/** The table: subscriptions. */
export const SUBSCRIPTION_COMMANDS: readonly CommandRow[] = [
  [
    "subscribe",
    -2,
    "pslt",
    NO_KEYS,
    (c, a) => subscribe(c, a, c.engine.pubsub.channels, c.channels, "subscribe"),
    "Listens to channels",
  ],
  [
    "unsubscribe",
    -1,
    "pslt",
    NO_KEYS,
    (c, a) => unsubscribe(c, a, c.engine.pubsub.channels, c.channels, "unsubscribe"),
    "Stops listening to channels",
  ],
  [
    "psubscribe",
    -2,
    "pslt",
    NO_KEYS,
    (c, a) => subscribe(c, a, c.engine.pubsub.patterns, c.patterns, "psubscribe"),
    "Listens to patterns of channels",
  ],
  [
    "punsubscribe",
    -1,
    "pslt",
    NO_KEYS,
    (c, a) => unsubscribe(c, a, c.engine.pubsub.patterns, c.patterns, "punsubscribe"),
    "Stops listening to patterns",
  ],
  [
    "ssubscribe",
    -2,
    "pslt",
    ALL_KEYS,
    (c, a) => subscribe(c, a, c.engine.pubsub.shardChannels, c.shardChannels, "ssubscribe"),
    "Listens to shard channels",
  ],
  [
    "sunsubscribe",
    -1,
    "pslt",
    ALL_KEYS,
    (c, a) => unsubscribe(c, a, c.engine.pubsub.shardChannels, c.shardChannels, "sunsubscribe"),
    "Stops listening to shard channels",
  ],
  [
    "publish",
    3,
    "pltF",
    NO_KEYS,
    publish,
    "Sends a message to a channel",
  ],
  ["spublish", 3, "pltF", ONE_KEY, spublish, "Sends a message to a shard channel"],
  ["pubsub", -2, "", NO_KEYS, (c) => c.error("ERR syntax error"), "State of subscriptions"],
];

/** The table: the connection. */
export const CONNECTION_COMMANDS: readonly CommandRow[] = [
  ["auth", -2, "sltFAB", NO_KEYS, auth, "Logs in with a password"],
  ["hello", -1, "sltFAB", NO_KEYS, hello, "Chooses the protocol and describes the server"],
  ["ping", -1, "F", NO_KEYS, ping, "Answers"],
  ["echo", 2, "ltF", NO_KEYS, (c, a) => c.bulk(a[1]!), "Gives the argument back"],
  ["quit", -1, "sltFAB", NO_KEYS, (c) => {
    c.ok();
    c.closing = true;
  }, "Ends the connection"],
  ["reset", 1, "sltFAB", NO_KEYS, reset, "Puts the connection into its first state"],
  ["select", 2, "ltF", NO_KEYS, (c, a) => {
    c.db = dbOf(c, a[1]!, "ERR invalid DB index");
    c.ok();
  }, "Chooses the database"],
  ["client", -2, "", NO_KEYS, (c) => c.error("ERR syntax error"), "State of connections"],
];
