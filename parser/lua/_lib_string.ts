/** The functions of `string`. Strings are bytes. */
import { checkInteger, checkText, optionalInteger } from "./_arguments.ts";
import { raise } from "./_errors.ts";
import { EMPTY } from "./_loader.ts";
import { MAX_VALUES } from "./_lib_base.ts";
import { listOf, type Machine } from "./_machine.ts";
import { format, PIECE_BYTES, replaceBytes } from "./_format.ts";
import { isTrue, type LuaFunction, type Operators, typeOf } from "./_operators.ts";
import { isPlain, Matcher } from "./_pattern.ts";
import { LuaTable } from "./table.ts";

const NOT_ASCII = /[\x80-\xff]/;

/** A position from the start, or from the end when it is negative. */
function position(at: number, length: number): number {
  return at >= 0 ? at : Math.max(0, length + at + 1);
}

/** The functions by name. */
export function stringLibrary(
  operators: Operators,
  machine: Machine,
  dump: (value: LuaFunction) => string | undefined,
): Record<string, LuaFunction> {
  const find = (args: unknown[], wantsPlace: boolean): unknown => {
    const name = wantsPlace ? "find" : "match";
    const text = checkText(args[0], 1, name);
    const pattern = checkText(args[1], 2, name);
    let start = position(optionalInteger(args[2], 1, 3, name), text.length) - 1;
    if (start < 0) start = 0;
    else if (start > text.length) start = text.length;
    if (wantsPlace && (isTrue(args[3]) || isPlain(pattern))) {
      const at = text.indexOf(pattern, start);
      machine.spend((at < 0 ? text.length - start : at - start) >> 6);
      return at < 0 ? undefined : [at + 1, at + pattern.length];
    }
    const matcher = new Matcher(machine, text, pattern);
    if (!matcher.search(start)) return undefined;
    return wantsPlace
      ? matcher.appendCaptures([matcher.start + 1, matcher.end])
      : matcher.results();
  };
  const gmatch: LuaFunction = (source, pattern) => {
    const text = checkText(source, 1, "gmatch");
    const matcher = new Matcher(machine, text, checkText(pattern, 2, "gmatch"), false);
    let at = 0;
    return () => {
      if (!matcher.search(at)) return EMPTY;
      at = matcher.next;
      return matcher.results();
    };
  };
  /** A replacement with its `%0` to `%9` filled in. */
  const expand = (template: string, matcher: Matcher): string => {
    let result = "";
    let from = 0;
    for (let at = template.indexOf("%"); at >= 0; at = template.indexOf("%", from)) {
      const digit = template.charCodeAt(at + 1) - 48;
      result += template.slice(from, at);
      if (digit >= 1 && digit <= 9) result += matcher.capture(digit - 1);
      else result += digit === 0 ? matcher.whole : template[at + 1] ?? "\0";
      from = at + 2;
      machine.spend(1);
    }
    return result + template.slice(from);
  };
  const replacement = (value: unknown, matcher: Matcher): string => {
    if (typeof value === "string") return expand(value, matcher);
    const result = value instanceof LuaTable
      ? operators.index(value, matcher.capture(0), 0)
      : operators.callOne(value, ...listOf(matcher.results()));
    if (!isTrue(result)) return matcher.whole;
    if (typeof result !== "string" && typeof result !== "number") {
      raise(`invalid replacement value (a ${typeOf(result)})`);
    }
    return operators.toText(result);
  };
  /** `lower` and `upper`: only the letters of ASCII change. */
  const changeCase = (text: string, change: (text: string) => string): string => {
    machine.allocate(text.length);
    return NOT_ASCII.test(text) ? replaceBytes(machine, text, /[A-Za-z]+/g, change) : change(text);
  };
  return {
    byte: (source, from, to) => {
      const text = checkText(source, 1, "byte");
      const first = position(optionalInteger(from, 1, 2, "byte"), text.length);
      const last = position(optionalInteger(to, first, 3, "byte"), text.length);
      const start = Math.max(1, first);
      const end = Math.min(text.length, last);
      if (start > end) return EMPTY;
      if (start === end) return text.charCodeAt(start - 1);
      if (end - start >= MAX_VALUES) raise("string slice too long");
      const codes: number[] = [];
      for (let i = start - 1; i < end; i++) codes.push(text.charCodeAt(i));
      return codes;
    },
    char: (...args) => {
      let text = "";
      for (let i = 0; i < args.length; i++) {
        const code = checkInteger(args[i], i + 1, "char");
        if (code < 0 || code > 255) raise(`bad argument #${i + 1} to 'char' (invalid value)`);
        text += String.fromCharCode(code);
      }
      return text;
    },
    dump: (value) => {
      const text = typeof value === "function" ? dump(value) : undefined;
      return text ?? raise("unable to dump given function");
    },
    find: (...args) => find(args, true),
    format: (...args) => format(machine, args),
    gfind: gmatch,
    gmatch,
    gsub: (source, patternValue, by, most) => {
      const text = checkText(source, 1, "gsub");
      const pattern = checkText(patternValue, 2, "gsub");
      const value = typeof by === "number" ? operators.toText(by) : by;
      if (
        typeof value !== "string" && typeof value !== "function" && !(value instanceof LuaTable)
      ) {
        raise("bad argument #3 to 'gsub' (string/function/table expected)");
      }
      const limit = optionalInteger(most, text.length + 1, 4, "gsub");
      const matcher = new Matcher(machine, text, pattern);
      let result = "";
      let kept = 0;
      let count = 0;
      for (let at = 0; count < limit && matcher.search(at); at = matcher.next) {
        result += text.slice(kept, matcher.start) + replacement(value, matcher);
        kept = matcher.end;
        count++;
        if (matcher.isAnchored) break;
      }
      machine.allocate(result.length);
      return [result + text.slice(kept), count];
    },
    len: (source) => checkText(source, 1, "len").length,
    lower: (source) => changeCase(checkText(source, 1, "lower"), (text) => text.toLowerCase()),
    match: (...args) => find(args, false),
    rep: (source, times) => {
      const text = checkText(source, 1, "rep");
      const count = checkInteger(times, 2, "rep");
      if (count <= 0 || text === "") return "";
      machine.allocate(text.length * count);
      // Unlike `repeat()`, `join()` takes its memory at once, where the limit sees it.
      return [text, text.repeat(count - 1)].join("");
    },
    reverse: (source) => {
      const text = checkText(source, 1, "reverse");
      let reversed = "";
      for (let at = text.length; at > 0;) {
        const codes: number[] = [];
        while (at > 0 && codes.length < PIECE_BYTES) codes.push(text.charCodeAt(--at));
        reversed += String.fromCharCode(...codes);
        machine.spend(codes.length >> 4);
      }
      return reversed;
    },
    sub: (source, from, to) => {
      const text = checkText(source, 1, "sub");
      const first = position(checkInteger(from, 2, "sub"), text.length);
      const last = position(optionalInteger(to, -1, 3, "sub"), text.length);
      return text.slice(Math.max(0, first - 1), Math.max(0, last));
    },
    upper: (source) => changeCase(checkText(source, 1, "upper"), (text) => text.toUpperCase()),
  };
}
