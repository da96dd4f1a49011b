/** The basic functions, and coroutines. */
import { raise, Raised } from "./_errors.ts";
import { Abort, Coroutine, listOf, type Machine } from "./_machine.ts";
import { EMPTY, type Loader } from "./_loader.ts";
import { LuaSyntaxFault } from "./_lexer.ts";
import { parseNumber } from "./_number.ts";
import { parseLua } from "./_parser.ts";
import { isTrue, type LuaFunction, type Operators, typeOf, Userdata } from "./_operators.ts";
import {
  checkInteger,
  checkTable,
  checkText,
  checkWritable,
  optionalInteger,
} from "./_arguments.ts";
import { LuaTable } from "./table.ts";

/** Most values that a function can return or take: a limit of the reference implementation. */
export const MAX_VALUES = 8_000;

/** `next`, the same function in every state. */
export const next: LuaFunction = (table, key) => {
  checkTable(table, 1, "next");
  const entry = (table as LuaTable).next(key);
  if (entry === undefined) raise("invalid key to 'next'", 0);
  return entry.length === 0 ? undefined : entry;
};

const stepArray: LuaFunction = (table, control) => {
  checkTable(table, 1, "ipairs");
  const index = checkInteger(control, 2, "ipairs");
  const value = table.get(index + 1);
  return value === undefined ? undefined : [index + 1, value];
};

/** The parts of a state that the base library needs. */
export interface BaseHost {
  operators: Operators;
  machine: Machine;
  loader: () => Loader;
  globals: LuaTable;
  print: (line: string) => void;
  memoryUsage: () => number;
}

/** Values of `unpack`. */
export function unpack(table: LuaTable, from = 1, to = table.length): unknown {
  if (from > to) return EMPTY;
  if (to - from >= MAX_VALUES) raise("too many results to unpack");
  const values: unknown[] = [];
  for (let i = from; i <= to; i++) values.push(table.get(i));
  return values;
}

/** The functions by name. */
export function baseLibrary(host: BaseHost): Record<string, unknown> {
  const { operators, machine, globals } = host;
  const loadText = (source: string, name: string): unknown => {
    machine.spend(source.length);
    try {
      return host.loader().load(source, name);
    } catch (error) {
      if (error instanceof LuaSyntaxFault) return [undefined, error.message];
      throw error;
    }
  };
  /** The environment of what an argument of `getfenv` or `setfenv` means: a function, or one that is open. */
  const environmentOf = (value: unknown, name: string): { t: LuaTable } | undefined => {
    const loader = host.loader();
    if (typeof value === "function") return loader.infoOf(value as LuaFunction)?.environment;
    const level = checkInteger(value, 1, name);
    if (level < 0) raise(`bad argument #1 to '${name}' (level must be non-negative)`);
    if (level === 0) return loader.environment;
    const activation = loader.activation(level);
    if (activation === undefined) raise(`bad argument #1 to '${name}' (invalid level)`);
    return activation.info.environment;
  };
  return {
    _VERSION: "Lua 5.1",
    _G: globals,
    assert: (...args: unknown[]) => {
      if (args.length === 0) raise("bad argument #1 to 'assert' (value expected)");
      if (isTrue(args[0])) return args;
      raise(args[1] === undefined ? "assertion failed!" : checkText(args[1], 2, "assert"));
    },
    collectgarbage: (what: unknown = "collect") => {
      const known = ["collect", "stop", "restart", "count", "step", "setpause", "setstepmul"];
      if (!known.includes(what as string)) {
        raise(`bad argument #1 to 'collectgarbage' (invalid option '${String(what)}')`);
      }
      // JavaScript collects when it wants to.
      return what === "count" ? host.memoryUsage() / 1024 : what === "step" ? true : 0;
    },
    gcinfo: () => Math.floor(host.memoryUsage() / 1024),
    error: (value: unknown, level: unknown = 1) => {
      const depth = checkInteger(level, 2, "error");
      if (typeof value !== "string" && typeof value !== "number") throw new Raised(value);
      throw new Raised(depth > 0 ? operators.toText(value) : value, 0, depth);
    },
    getfenv: (value: unknown = 1) => {
      return environmentOf(value, "getfenv")?.t ?? host.loader().environment.t;
    },
    setfenv: (value: unknown, table: unknown) => {
      checkTable(table, 2, "setfenv");
      const environment = environmentOf(value, "setfenv");
      if (environment === undefined) raise("'setfenv' cannot change environment of given object");
      // Programs that are loaded later would get these globals.
      if (environment === host.loader().environment) checkWritable(environment.t);
      environment.t = table as LuaTable;
      return value === 0
        ? EMPTY
        : typeof value === "function"
        ? value
        : host.loader().activation(value as number)?.value;
    },
    getmetatable: (...args: unknown[]) => {
      if (args.length === 0) raise("bad argument #1 to 'getmetatable' (value expected)");
      const metatable = operators.metatableOf(args[0]);
      return metatable?.getText("__metatable") ?? metatable;
    },
    setmetatable: (table: unknown, metatable: unknown) => {
      checkTable(table, 1, "setmetatable");
      if (metatable !== undefined && !(metatable instanceof LuaTable)) {
        raise("bad argument #2 to 'setmetatable' (nil or table expected)");
      }
      const target = table as LuaTable;
      if (target.metatable?.getText("__metatable") !== undefined) {
        raise("cannot change a protected metatable");
      }
      checkWritable(target);
      target.metatable = metatable;
      return target;
    },
    ipairs: (table: unknown) => {
      checkTable(table, 1, "ipairs");
      return [stepArray, table, 0];
    },
    pairs: (table: unknown) => {
      checkTable(table, 1, "pairs");
      return [next, table, undefined];
    },
    next,
    load: (reader: unknown, name: unknown = "=(load)") => {
      if (typeof reader !== "function") {
        raise(`bad argument #1 to 'load' (function expected, got ${nameOf(reader)})`);
      }
      let source = "";
      for (let count = 1;; count++) {
        let part: unknown;
        try {
          part = operators.callOne(reader);
        } catch (error) {
          if (error instanceof Raised) return [undefined, error.value];
          throw error;
        }
        if (part === undefined || part === "") break;
        if (typeof part !== "string") return [undefined, "reader function must return a string"];
        machine.allocate(source.length + part.length, part.length + 64);
        source += part;
        // What is wrong from the start is not read to its end.
        if (Number.isInteger(Math.log2(count)) && isHopeless(source)) break;
      }
      return loadText(source, checkText(name, 2, "load"));
    },
    loadstring: (source: unknown, name?: unknown) => {
      const text = checkText(source, 1, "loadstring");
      return loadText(text, name === undefined ? text : checkText(name, 2, "loadstring"));
    },
    newproxy: (kind: unknown = false) => {
      const proxy = new Userdata();
      if (kind === true) proxy.metatable = new LuaTable();
      else if (kind instanceof Userdata && kind.metatable !== undefined) {
        proxy.metatable = kind.metatable;
      } else if (kind !== false) raise("bad argument #1 to 'newproxy' (boolean or proxy expected)");
      return proxy;
    },
    pcall: (...args: unknown[]) => {
      if (args.length === 0) raise("bad argument #1 to 'pcall' (value expected)");
      const [callee, ...rest] = args;
      return machine.protect(
        () => operators.callable(callee)(...rest),
        (value) => [true, ...listOf(value)],
        (error) => [false, error.value],
      );
    },
    xpcall: (...args: unknown[]) => {
      if (args.length < 2) raise("bad argument #2 to 'xpcall' (value expected)");
      const [callee, handler] = args;
      return machine.protect(
        () => operators.callable(callee)(),
        (value) => [true, ...listOf(value)],
        (error) => {
          const outer = machine.handled;
          machine.handled = error;
          try {
            return [false, operators.callOne(handler, error.value)];
          } catch (second) {
            if (second instanceof Abort) throw second;
            return [false, "error in error handling"];
          } finally {
            machine.handled = outer;
          }
        },
      );
    },
    print: (...args: unknown[]) => {
      host.print(args.map((arg) => operators.toString(arg)).join("\t"));
      return EMPTY;
    },
    rawequal: (...args: unknown[]) => {
      if (args.length < 2) raise(`bad argument #${args.length + 1} to 'rawequal' (value expected)`);
      return args[0] === args[1];
    },
    rawget: (table: unknown, key: unknown) => {
      checkTable(table, 1, "rawget");
      return (table as LuaTable).get(key);
    },
    rawset: (table: unknown, key: unknown, value: unknown) => {
      checkTable(table, 1, "rawset");
      checkWritable(table as LuaTable);
      if (key === undefined) raise("table index is nil");
      if (key !== key) raise("table index is NaN");
      (table as LuaTable).set(key, value);
      return table;
    },
    select: (index: unknown, ...args: unknown[]) => {
      if (index === "#") return args.length;
      const from = checkInteger(index, 1, "select");
      if (from < 0 && -from <= args.length) return args.slice(from);
      if (from <= 0) raise("bad argument #1 to 'select' (index out of range)");
      return args.slice(from - 1);
    },
    tonumber: (...args: unknown[]) => {
      if (args.length === 0) raise("bad argument #1 to 'tonumber' (value expected)");
      const value = args[0];
      const base = optionalInteger(args[1], 10, 2, "tonumber");
      if (base === 10) {
        return typeof value === "number"
          ? value
          : typeof value === "string"
          ? parseNumber(value)
          : undefined;
      }
      const text = checkText(value, 1, "tonumber");
      if (base < 2 || base > 36) raise("bad argument #2 to 'tonumber' (base out of range)");
      return inBase(text, base);
    },
    tostring: (...args: unknown[]) => {
      if (args.length === 0) raise("bad argument #1 to 'tostring' (value expected)");
      const handler = operators.metamethod(args[0], "__tostring");
      return handler === undefined
        ? operators.toString(args[0])
        : operators.callOne(handler, args[0]);
    },
    type: (...args: unknown[]) => {
      if (args.length === 0) raise("bad argument #1 to 'type' (value expected)");
      return typeOf(args[0]);
    },
    unpack: (table: unknown, from?: unknown, to?: unknown) => {
      checkTable(table, 1, "unpack");
      const first = optionalInteger(from, 1, 2, "unpack");
      const last = to === undefined ? (table as LuaTable).length : checkInteger(to, 3, "unpack");
      return unpack(table as LuaTable, first, last);
    },
  };
}

function isHopeless(source: string): boolean {
  if (source.startsWith("\x1b")) return false;
  try {
    parseLua(source, "");
    return false;
  } catch (error) {
    return error instanceof LuaSyntaxFault && error.isFinal;
  }
}

function nameOf(value: unknown): string {
  return value === undefined ? "no value" : typeOf(value);
}

/** A number in another base than ten, as `strtoul` reads it. */
function inBase(text: string, base: number): number | undefined {
  const bare = text.trim();
  const digits = (base === 16 ? bare.replace(/^([+-]?)0x/i, "$1") : bare).toLowerCase();
  let at = /^[+-]/.test(digits) ? 1 : 0;
  if (at === digits.length) return undefined;
  let value = 0;
  for (; at < digits.length; at++) {
    const code = digits.charCodeAt(at);
    const digit = code >= 48 && code <= 57 ? code - 48 : code >= 97 && code <= 122 ? code - 87 : 99;
    if (digit >= base) return undefined;
    value = value * base + digit;
  }
  value = Math.min(value, 2 ** 64);
  return digits.startsWith("-") ? 2 ** 64 - value : value;
}

/** The functions of `coroutine`. */
export function coroutineLibrary({ machine }: BaseHost): Record<string, LuaFunction> {
  const create = (callee: unknown, name: string): Coroutine => {
    if (typeof callee !== "function") raise(`bad argument #1 to '${name}' (Lua function expected)`);
    return new Coroutine(callee as LuaFunction);
  };
  const check = (value: unknown, name: string): Coroutine => {
    if (!(value instanceof Coroutine)) raise(`bad argument #1 to '${name}' (coroutine expected)`);
    return value;
  };
  return {
    create: (callee) => create(callee, "create"),
    resume: (value, ...args) => {
      const coroutine = check(value, "resume");
      if (coroutine.status !== "suspended") {
        return [
          false,
          `cannot resume ${coroutine.status} coroutine`,
        ];
      }
      return machine.resume(
        coroutine,
        args,
        (values) => [true, ...values],
        (error) => [false, error.value],
      );
    },
    running: () => machine.coroutine,
    status: (value) => check(value, "status").status,
    wrap: (callee) => {
      const coroutine = create(callee, "wrap");
      return (...args: unknown[]) => {
        if (coroutine.status !== "suspended") {
          raise(
            `cannot resume ${coroutine.status} coroutine`,
          );
        }
        return machine.resume(coroutine, args, (values) => values, (error) => {
          // An error that passes gets the place of this call in front as well.
          if (typeof error.value === "string") raise(error.value);
          throw error;
        });
      };
    },
    yield: (...args) => machine.yield(args),
  };
}
