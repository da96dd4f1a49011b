/**
 * What a library declares: its name, in the first line, and its functions, in calls of
 * `register_function`. The error texts are those that Redis 7.2 replies.
 */
import { type LuaFunction, LuaTable, raiseLuaError } from "../../../parser/lua/mod.ts";
import { CommandError } from "../data/values.ts";
import { tableOf } from "./lua_client.ts";
import { FLAG_NAMES } from "./script_flags.ts";

/** Names of libraries and functions. */
const NAME = /^[A-Za-z0-9_]+$/;
const BAD_NAME =
  "Library names can only contain letters, numbers, or underscores(_) and must be at least one character long";

/** A word of the first line. Its end may be in quotes. */
const WORD = /(?=\S)(?<plain>[^\s"']*)(?:(?<quote>["'])(?<quoted>.*?)\k<quote>)?(?!\S)\s*/gy;

/** The types of arguments, by their names in errors. Lua takes a number for a string. */
const TYPES = {
  "a string": (value: unknown) => typeof value === "string" || typeof value === "number",
  "a function": (value: unknown) => typeof value === "function",
  "a table representing function flags": (value: unknown) => value instanceof LuaTable,
};

interface Parameter {
  key: string;
  type: keyof typeof TYPES;
  /** How errors refer to it when it is passed by name. */
  label: string;
  /** For a required parameter: how errors refer to its place, and to its absence. */
  required?: { ordinal: string; noun: string };
}

/** The parameters of `register_function`. The required ones may also be passed in this order. */
const PARAMETERS: readonly Parameter[] = [
  {
    key: "function_name",
    type: "a string",
    label: "function_name argument given",
    required: { ordinal: "first", noun: "function name" },
  },
  {
    key: "callback",
    type: "a function",
    label: "callback argument given",
    required: { ordinal: "second", noun: "callback" },
  },
  { key: "description", type: "a string", label: "description argument given" },
  { key: "flags", type: "a table representing function flags", label: "flags argument" },
];

/** A function as a library declares it. */
interface Registration {
  name: string;
  main: LuaFunction;
  description: string | undefined;
  flagNames: string[];
}

/** Raises an error in the Lua code that is running. */
export function refuse(text: string): never {
  raiseLuaError(tableOf("err", `ERR ${text}`));
}

/** Pairs the arguments of either form of the call with their parameters. */
function bind(args: unknown[], api: string): (Parameter & { value: unknown })[] {
  if (args.length === 2) {
    return args.map((value, index) => {
      const parameter = PARAMETERS[index]!;
      return { ...parameter, label: `${parameter.required!.ordinal} argument`, value };
    });
  }

  const [table] = args;
  if (args.length !== 1) refuse(`wrong number of arguments to ${api}`);
  if (!(table instanceof LuaTable)) {
    refuse(
      `calling ${api} with a single argument is only applicable to Lua table (representing named arguments).`,
    );
  }
  return [...table].map(([name, value]) => {
    if (!TYPES["a string"](name)) refuse(`named argument key given to ${api} is not a string`);
    const parameter = PARAMETERS.find(({ key }) => key === String(name).toLowerCase());
    return { ...parameter ?? refuse(`unknown argument given to ${api}`), value };
  });
}

/** Checks the arguments of `register_function`. `api` is the name under which it was called. */
export function readRegistration(args: unknown[], api: string): Registration {
  const bound = bind(args, api);
  const mistyped = bound.find(({ type, value }) => !TYPES[type](value));
  if (mistyped) refuse(`${mistyped.label} to ${api} must be ${mistyped.type}`);

  const given = new Map(bound.map(({ key, value }) => [key, value]));
  const flags = (given.get("flags") as LuaTable | undefined)?.toArray() ?? [];
  const flagNames = flags.map((flag) => typeof flag === "string" ? flag.toLowerCase() : "");
  if (!flagNames.every((flag) => FLAG_NAMES.includes(flag))) refuse("unknown flag given");

  const missing = PARAMETERS.find(({ key, required }) => required && !given.has(key));
  if (missing) refuse(`${api} must get a ${missing.required!.noun} argument`);

  const name = String(given.get("function_name"));
  if (!NAME.test(name)) refuse(BAD_NAME);
  const description = given.get("description")?.toString();
  return { name, main: given.get("callback") as LuaFunction, description, flagNames };
}

/** The words of a line, without their quotes; `undefined` if a quote is not in its place. */
function wordsOf(line: string): string[] | undefined {
  const matches = [...line.matchAll(WORD)];
  if (matches.map(([text]) => text).join("") !== line) return undefined;
  return matches.map(({ groups }) => groups!.plain! + (groups!.quoted ?? ""));
}

/** The name of a library and its program, from its first line. @throws the reply. */
export function readMetadata(source: string): { name: string; body: string } {
  if (!source.startsWith("#!")) throw new CommandError("ERR Missing library metadata");
  const line = source.split("\n", 1)[0]!;
  const words = line === source ? undefined : wordsOf(line);
  if (words === undefined) throw new CommandError("ERR Invalid library metadata");

  // The only valid list of options is a single name, so the first two decide.
  const [shebang, first, second] = words;
  const isName = (option: string) => /^name=/i.test(option);
  if (first === undefined) throw new CommandError("ERR Library name was not given");
  const surplus = isName(first) ? second : first;
  if (surplus !== undefined) {
    throw new CommandError(
      isName(surplus)
        ? "ERR Invalid metadata value, name argument was given multiple times"
        : `ERR Invalid metadata value given: ${surplus}`,
    );
  }

  const name = first.slice("name=".length);
  const engine = shebang!.slice("#!".length);
  if (!NAME.test(name)) throw new CommandError(`ERR ${BAD_NAME}`);
  if (engine.toLowerCase() !== "lua") throw new CommandError(`ERR Engine '${engine}' not found`);

  // The body keeps the line break, so that Lua's line numbers count the first line.
  return { name, body: source.slice(line.length) };
}
