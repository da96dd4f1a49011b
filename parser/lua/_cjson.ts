/** The library `cjson`, as far as its defaults and settings go in version 2.1. */
import { printGeneral } from "../../_internal/float_text.ts";
import { checkInteger, checkText } from "./_arguments.ts";
import { raise } from "./_errors.ts";
import { replaceBytes } from "./_format.ts";
import type { Machine } from "./_machine.ts";
import { numberToString, parseNumber } from "./_number.ts";
import { isTrue, type LuaFunction, typeOf, Userdata } from "./_operators.ts";
import { LuaTable } from "./table.ts";

interface Settings {
  sparseConvert: boolean;
  sparseRatio: number;
  sparseSafe: number;
  encodeDepth: number;
  decodeDepth: number;
  precision: number;
  encodeInvalid: boolean | "null";
  decodeInvalid: boolean;
}

const ESCAPES: Record<string, string> = {
  '"': '\\"',
  "\\": "\\\\",
  "/": "\\/",
  "\b": "\\b",
  "\t": "\\t",
  "\n": "\\n",
  "\f": "\\f",
  "\r": "\\r",
};

function escapeOf(char: string): string {
  return ESCAPES[char] ?? `\\u${char.charCodeAt(0).toString(16).padStart(4, "0")}`;
}

/** The functions by name. */
export function cjsonLibrary(
  machine: Machine,
  nothing: Userdata = new Userdata(),
): Record<string, unknown> {
  const settings: Settings = {
    sparseConvert: false,
    sparseRatio: 2,
    sparseSafe: 10,
    encodeDepth: 1000,
    decodeDepth: 1000,
    precision: 14,
    encodeInvalid: false,
    decodeInvalid: true,
  };
  const depth = (name: "encodeDepth" | "decodeDepth", label: string): LuaFunction => (value) => {
    if (value !== undefined) {
      const wanted = checkInteger(value, 1, label);
      if (wanted < 1) {
        raise(`bad argument #1 to '${label}' (expected integer between 1 and 2147483647)`);
      }
      settings[name] = wanted;
    }
    return settings[name];
  };
  return {
    _NAME: "cjson",
    _VERSION: "2.1.0",
    null: nothing,
    new: () => {
      const table = new LuaTable();
      for (const [name, value] of Object.entries(cjsonLibrary(machine, nothing))) {
        table.set(name, value);
      }
      return table;
    },
    encode: (...args: unknown[]) => {
      if (args.length !== 1) raise("bad argument #1 to 'encode' (expected 1 argument)");
      return new Encoder(machine, settings, nothing).encode(args[0]);
    },
    decode: (...args: unknown[]) => {
      if (args.length !== 1) raise("bad argument #1 to 'decode' (expected 1 argument)");
      return new Decoder(machine, settings, nothing, checkText(args[0], 1, "decode")).decode();
    },
    encode_max_depth: depth("encodeDepth", "encode_max_depth"),
    decode_max_depth: depth("decodeDepth", "decode_max_depth"),
    encode_keep_buffer: (value: unknown = true) => value,
    encode_number_precision: (value: unknown) => {
      if (value !== undefined) {
        const wanted = checkInteger(value, 1, "encode_number_precision");
        if (wanted < 1 || wanted > 14) {
          raise("bad argument #1 to 'encode_number_precision' (expected integer between 1 and 14)");
        }
        settings.precision = wanted;
      }
      return settings.precision;
    },
    encode_invalid_numbers: (value: unknown) => {
      if (value !== undefined) settings.encodeInvalid = value === "null" ? "null" : isTrue(value);
      return settings.encodeInvalid;
    },
    decode_invalid_numbers: (value: unknown) => {
      if (value !== undefined) settings.decodeInvalid = isTrue(value);
      return settings.decodeInvalid;
    },
    encode_sparse_array: (convert: unknown, ratio: unknown, safe: unknown) => {
      if (convert !== undefined) settings.sparseConvert = isTrue(convert);
      if (ratio !== undefined) settings.sparseRatio = checkInteger(ratio, 2, "encode_sparse_array");
      if (safe !== undefined) settings.sparseSafe = checkInteger(safe, 3, "encode_sparse_array");
      return [settings.sparseConvert, settings.sparseRatio, settings.sparseSafe];
    },
  };
}

class Encoder {
  readonly #parts: string[] = [];
  #steps = 0;
  /** Bytes of all strings so far. */
  #bytes = 0;

  constructor(readonly machine: Machine, readonly settings: Settings, readonly nothing: Userdata) {}

  encode(value: unknown): string {
    this.#value(value, 0);
    return this.#parts.join("");
  }

  #value(value: unknown, depth: number): void {
    if ((++this.#steps & 1023) === 0) this.machine.spend(1024);
    if (typeof value === "string") this.#parts.push(this.#quote(value));
    else if (typeof value === "number") this.#parts.push(this.#number(value));
    else if (typeof value === "boolean") this.#parts.push(String(value));
    else if (value === undefined || value === this.nothing) this.#parts.push("null");
    else if (value instanceof LuaTable) this.#table(value, depth + 1);
    else raise(`Cannot serialise ${typeOf(value)}: type not supported`);
  }

  #quote(text: string): string {
    this.machine.allocate(this.#bytes += text.length, text.length);
    // deno-lint-ignore no-control-regex
    return `"${replaceBytes(this.machine, text, /["\\/\x00-\x1f\x7f]/g, escapeOf)}"`;
  }

  #number(value: number): string {
    if (!Number.isFinite(value)) {
      const { encodeInvalid } = this.settings;
      if (encodeInvalid === "null") return "null";
      if (!encodeInvalid) raise("Cannot serialise number: must not be NaN or Inf");
      return numberToString(value);
    }
    const { precision } = this.settings;
    return precision === 14 ? numberToString(value) : printGeneral(value, precision);
  }

  #table(table: LuaTable, depth: number): void {
    if (depth > this.settings.encodeDepth) raise(`Cannot serialise, excessive nesting (${depth})`);
    const parts = this.#parts;
    const length = this.#arrayLength(table);
    if (length > 0) {
      for (let i = 1; i <= length; i++) {
        parts.push(i === 1 ? "[" : ",");
        this.#value(table.get(i), depth);
      }
      parts.push("]");
      return;
    }
    let between = "{";
    for (const [key, value] of table) {
      if (typeof key !== "string" && typeof key !== "number") {
        raise(`Cannot serialise ${typeOf(key)}: table key must be a number or string`);
      }
      parts.push(
        between,
        typeof key === "string" ? this.#quote(key) : `"${this.#number(key)}"`,
        ":",
      );
      this.#value(value, depth);
      between = ",";
    }
    parts.push(between === "{" ? "{}" : "}");
  }

  /** The length of a table that is an array, or -1. */
  #arrayLength(table: LuaTable): number {
    let most = 0;
    let count = 0;
    for (const [key] of table) {
      if (typeof key !== "number" || !Number.isInteger(key) || key < 1) return -1;
      if (key > most) most = key;
      count++;
    }
    const { sparseConvert, sparseRatio, sparseSafe } = this.settings;
    if (sparseRatio > 0 && most > count * sparseRatio && most > sparseSafe) {
      if (!sparseConvert) raise("Cannot serialise table: excessively sparse array");
      return -1;
    }
    return count === 0 ? -1 : most;
  }
}

class Decoder {
  #at = 0;
  #steps = 0;

  constructor(
    readonly machine: Machine,
    readonly settings: Settings,
    readonly nothing: Userdata,
    readonly text: string,
  ) {
    if (text.length >= 2 && (text[0] === "\0" || text[1] === "\0")) {
      raise("JSON parser does not support UTF-16 or UTF-32");
    }
  }

  decode(): unknown {
    const value = this.#value(0);
    this.#blanks();
    if (this.#at < this.text.length) this.#fail("the end");
    return value;
  }

  #blanks(): void {
    while (" \t\n\r".includes(this.text[this.#at] ?? "x")) this.#at++;
  }

  #fail(wanted: string, found: string = this.#tokenName()): never {
    raise(`Expected ${wanted} but found ${found} at character ${this.#at + 1}`);
  }

  #tokenName(): string {
    if (this.#at >= this.text.length) return "T_END";
    const names: Record<string, string> = {
      "{": "T_OBJ_BEGIN",
      "}": "T_OBJ_END",
      "[": "T_ARR_BEGIN",
      "]": "T_ARR_END",
      ",": "T_COMMA",
      ":": "T_COLON",
      '"': "T_STRING",
    };
    const rest = this.text.slice(this.#at, this.#at + 5);
    return names[rest[0]!] ??
      (/^-?\d/.test(rest)
        ? "T_NUMBER"
        : /^(?:true|false)/.test(rest)
        ? "T_BOOLEAN"
        : /^null/.test(rest)
        ? "T_NULL"
        : rest[0] === "-"
        ? "invalid number"
        : "invalid token");
  }

  #value(depth: number): unknown {
    if ((++this.#steps & 1023) === 0) this.machine.spend(1024);
    this.#blanks();
    const { text } = this;
    switch (text[this.#at]) {
      case "{":
        return this.#object(depth + 1);
      case "[":
        return this.#array(depth + 1);
      case '"':
        return this.#string();
    }
    for (
      const [word, value] of [["null", this.nothing], ["true", true], ["false", false]] as const
    ) {
      if (text.startsWith(word, this.#at)) {
        this.#at += word.length;
        return value;
      }
    }
    const pattern =
      /[-+]?(?:0[xX][0-9a-fA-F]+|\d+(?:\.\d*)?(?:[eE][-+]?\d+)?|(?:inf(?:inity)?|nan))/iy;
    pattern.lastIndex = this.#at;
    const found = pattern.exec(text)?.[0];
    if (
      found === undefined ||
      (!this.settings.decodeInvalid && !/^-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][-+]?\d+)?$/.test(found))
    ) {
      this.#fail("value");
    }
    this.#at += found.length;
    return parseNumber(found);
  }

  #enter(depth: number): void {
    if (depth > this.settings.decodeDepth) {
      raise(`Found too many nested data structures (${depth}) at character ${this.#at + 1}`);
    }
    this.#at++;
    this.#blanks();
  }

  #object(depth: number): LuaTable {
    const table = new LuaTable();
    this.#enter(depth);
    if (this.text[this.#at] === "}") {
      this.#at++;
      return table;
    }
    for (;;) {
      this.#blanks();
      if (this.text[this.#at] !== '"') this.#fail("object key string");
      const key = this.#string();
      this.#blanks();
      if (this.text[this.#at] !== ":") this.#fail("colon");
      this.#at++;
      table.set(key, this.#value(depth));
      this.#blanks();
      const next = this.text[this.#at];
      if (next !== "," && next !== "}") this.#fail("comma or object end");
      this.#at++;
      if (next === "}") return table;
    }
  }

  #array(depth: number): LuaTable {
    const values: unknown[] = [undefined];
    this.#enter(depth);
    if (this.text[this.#at] === "]") {
      this.#at++;
      return new LuaTable();
    }
    for (;;) {
      values.push(this.#value(depth));
      this.#blanks();
      const next = this.text[this.#at];
      if (next !== "," && next !== "]") this.#fail("comma or array end");
      this.#at++;
      if (next === "]") return LuaTable.take(values);
    }
  }

  #string(): string {
    const { text } = this;
    const from = ++this.#at;
    let result = "";
    let start = from;
    for (;;) {
      const char = text[this.#at];
      if (char === '"') break;
      if (char === undefined || char === "\0") this.#fail("value", "unexpected end of string");
      if (char !== "\\") {
        this.#at++;
        continue;
      }
      result += text.slice(start, this.#at);
      const escape = text[this.#at + 1] ?? "";
      const at = '"\\/bfnrt'.indexOf(escape);
      if (escape === "u") result += this.#unicode();
      else if (escape !== "" && at >= 0) {
        result += '"\\/\b\f\n\r\t'[at];
        this.#at += 2;
      } else this.#fail("value", "invalid escape code");
      start = this.#at;
    }
    return result + text.slice(start, this.#at++);
  }

  #unit(at: number): number {
    const digits = this.text.slice(at, at + 4);
    return /^[0-9a-fA-F]{4}$/.test(digits) ? parseInt(digits, 16) : NaN;
  }

  /** A code point, as bytes of UTF-8. */
  #unicode(): string {
    let code = this.#unit(this.#at + 2);
    const low = this.text.startsWith("\\u", this.#at + 6) ? this.#unit(this.#at + 8) : NaN;
    if ((code & 0xfc00) === 0xd800 && (low & 0xfc00) === 0xdc00) {
      code = 0x10000 + ((code & 0x3ff) << 10) + (low & 0x3ff);
      this.#at += 6;
    } else if (Number.isNaN(code) || (code & 0xf800) === 0xd800) {
      this.#fail("value", "invalid unicode escape code");
    }
    this.#at += 6;
    return String.fromCharCode(...new TextEncoder().encode(String.fromCodePoint(code)));
  }
}
