/** The objects of JavaScript and Node.js, which all modules of a process share. */
import { Channel } from "node:diagnostics_channel";
import { EventEmitter } from "node:events";
import { builtinModules, createRequire, syncBuiltinESMExports } from "node:module";
import { beforeCall } from "./wrappers.ts";
import { isObject, type Key, Properties } from "./properties.ts";

const { process } = globalThis;

/** These are other names of modules, or change the process as they load. The walk finds that change. */
const UNLOADED_MODULE = /^(?:_|(?:node:)?(?:domain|repl|sys|test)\b)/;
/** The functions that change a setting inside Node.js, where no walk can see it. */
const SETTER = /^(?:set(?!Timeout|Interval|Immediate|MaxListeners)[A-Za-z]|register|addBuiltin)/;
const WELL_KNOWN_SYMBOL = /^Symbol\./;
/** The tables of an HTTP agent, whose entries come and go with each request. */
const AGENT_TABLES = ["sockets", "freeSockets", "requests"];
/** The members that are compared in another way, or that change by themselves. */
const UNENTERED_KEYS: readonly Key[] = [
  ...["_cache", "_pathCache", "env"],
  ...["channel", "mainModule", "moduleLoadList"],
];

type Root = readonly [name: string, root: object];

let loaded: readonly Root[] | undefined;
let agentTables: readonly object[] | undefined;

/** Deprecated and experimental members warn when they are read. */
function withoutWarnings<T>(run: () => T): T {
  const { emitWarning } = process;
  process.emitWarning = () => {};
  try {
    return run();
  } finally {
    process.emitWarning = emitWarning;
  }
}

/** A module must be noted before a file can change it, so all are loaded at once. */
function loadModules(): readonly Root[] {
  const names = [...builtinModules, "node:sqlite"].filter((name) => !UNLOADED_MODULE.test(name));

  return loaded ??= names.flatMap((name): Root[] => {
    const module = findBuiltIn(name);
    return module === undefined ? [] : [[name, module]];
  });
}

/** Returns a module without its warning, if this version of Node.js has it. */
export function findBuiltIn(name: string): object | undefined {
  try {
    return withoutWarnings(() => createRequire(process.execPath)(name));
  } catch {
    return undefined;
  }
}

/** Returns objects that lead to the prototypes without a global name. */
function listSamples(): Root[] {
  const iterables = [[], "", new Map(), new Set()];
  const samples = [
    ...iterables.map((iterable) => iterable[Symbol.iterator]()),
    ...[async function () {}, function* () {}, async function* () {}],
  ];
  return samples.map((sample) => [String(Reflect.get(sample, Symbol.toStringTag)), sample]);
}

/** An agent names each entry `host:port:…`. */
function isAgentEntry(object: object, key: string): boolean {
  agentTables ??= ["http", "https"].flatMap((name) => {
    const { globalAgent } = Object(findBuiltIn(name));
    return AGENT_TABLES.map((table) => globalAgent?.[table]);
  });
  return key.includes(":") && agentTables.includes(object);
}

/** Tells whether Node.js or Vitest keeps its own state in a property. */
function isPrivate(object: object, key: Key): boolean {
  if (typeof key === "symbol") {
    return Symbol.keyFor(key) === undefined && !WELL_KNOWN_SYMBOL.test(key.description ?? "");
  }
  if (object === globalThis) return key.startsWith("__vitest_");
  // Each match changes `RegExp.$1` and its like.
  if (object === RegExp) return Reflect.getOwnPropertyDescriptor(RegExp, key)?.get !== undefined;
  if (isAgentEntry(object, key)) return true;

  const isInstance = object === console || isEmitter(object);
  return isInstance && key !== "_maxListeners" &&
    (key.startsWith("_") || key === "totalSocketCount");
}

/** Tells whether an object is an emitter of events, and not the prototype of some. */
export function isEmitter(object: object): object is EventEmitter {
  return object instanceof EventEmitter && !Object.hasOwn(object, "constructor");
}

/**
 * Walks from `globalThis` and from the modules of Node.js.
 *
 * @param foreign The globals that are not built in.
 */
export function watchBuiltIns(foreign: ReadonlySet<unknown>): Properties {
  const registered = Object.getOwnPropertySymbols(globalThis).filter(Symbol.keyFor);
  const properties = new Properties({
    ignores: isPrivate,
    stopsAt: (value, key) =>
      foreign.has(value) || UNENTERED_KEYS.includes(key) || registered.includes(key as symbol),
    calls: () => true,
  });

  const roots: Root[] = [...loadModules(), ["", globalThis], ...listSamples()];
  withoutWarnings(() => properties.watch(roots));
  // The first read of one member may have loaded another.
  for (const change of properties.changes()) properties.accept(change);
  return properties;
}

/** Reports each call of a function such as `dns.setDefaultResultOrder()` or `module.register()`. */
export function watchSetters(onCall: (name: string) => void): void {
  for (const [name, module] of loadModules()) {
    for (const key of Object.keys(module).filter((key) => SETTER.test(key))) {
      if (isObject(Reflect.get(module, key))) {
        beforeCall(module, key, () => onCall(`${name}.${key}`));
      }
    }
  }
  syncBuiltinESMExports();
}

/** Reports each diagnostics channel that gets its first subscriber. */
export function watchChannels(onSubscribe: (channel: Channel) => void): void {
  for (const key of ["subscribe", "bindStore"]) {
    beforeCall(Channel.prototype, key, (channel) => onSubscribe(channel as Channel));
  }
}
