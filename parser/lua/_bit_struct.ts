/** The libraries `bit` (operations on 32 bits) and `struct` (numbers and texts as bytes). */
import { checkNumber, checkText, optionalInteger, toInteger } from "./_arguments.ts";
import { raise } from "./_errors.ts";
import type { LuaFunction } from "./_operators.ts";

/** The functions of `bit`. */
export function bitLibrary(): Record<string, LuaFunction> {
  const read = (value: unknown, at: number, name: string): number => {
    const number = checkNumber(value, at, name);
    // Halves go to the even neighbour, as the addition of 2^52 + 2^51 does it.
    return Number(BigInt.asIntN(32, BigInt(Number.isFinite(number) ? roundEven(number) : 0)));
  };
  const fold =
    (name: string, combine: (a: number, b: number) => number): LuaFunction => (...args) => {
      let result = read(args[0], 1, name);
      for (let i = 1; i < args.length; i++) result = combine(result, read(args[i], i + 1, name));
      return result;
    };
  const shift =
    (name: string, move: (a: number, by: number) => number): LuaFunction => (value, by) =>
      move(read(value, 1, name), read(by, 2, name) & 31) | 0;
  return {
    tobit: (value) => read(value, 1, "tobit"),
    bnot: (value) => ~read(value, 1, "bnot"),
    band: fold("band", (a, b) => a & b),
    bor: fold("bor", (a, b) => a | b),
    bxor: fold("bxor", (a, b) => a ^ b),
    lshift: shift("lshift", (a, by) => a << by),
    rshift: shift("rshift", (a, by) => a >>> by),
    arshift: shift("arshift", (a, by) => a >> by),
    rol: shift("rol", (a, by) => by === 0 ? a : a << by | a >>> 32 - by),
    ror: shift("ror", (a, by) => by === 0 ? a : a >>> by | a << 32 - by),
    bswap: (value) => {
      const number = read(value, 1, "bswap");
      return number << 24 | (number & 0xff00) << 8 | number >>> 8 & 0xff00 | number >>> 24;
    },
    tohex: (value, digits) => {
      const count = optionalInteger(digits, 8, 2, "tohex");
      const text = (read(value, 1, "tohex") >>> 0).toString(16).padStart(8, "0");
      const cut = text.slice(8 - Math.min(8, Math.abs(count)));
      return count < 0 ? cut.toUpperCase() : cut;
    },
  };
}

function roundEven(value: number): number {
  const floor = Math.floor(value);
  const rest = value - floor;
  return rest > 0.5 || (rest === 0.5 && floor % 2 !== 0) ? floor + 1 : floor;
}

/** Largest integers, and what they are aligned to at most. */
const MAX_INTEGER_BYTES = 32;
const MAX_ALIGN = 8;

interface Field {
  kind: string;
  size: number;
  isLittle: boolean;
  /** Bytes before it, to align it. */
  padding: number;
}

/** The fields of a format. `sizeOfText` gives the size of texts whose length is not in the format. */
function* fieldsOf(format: string, position: () => number): Generator<Field> {
  let isLittle = true;
  let align = 1;
  for (let at = 0; at < format.length;) {
    const kind = format[at++]!;
    const digits = /^\d+/.exec(format.slice(at, at + 10))?.[0];
    const sized = "!iIc".includes(kind) && digits !== undefined;
    if (sized) at += digits.length;
    const given = sized ? Number(digits) : undefined;
    let size = 0;
    switch (kind) {
      case " ":
        continue;
      case ">":
      case "<":
        isLittle = kind === "<";
        continue;
      case "!":
        align = given ?? MAX_ALIGN;
        if (align === 0 || (align & (align - 1)) !== 0) {
          raise(`alignment ${align} is not a power of 2`);
        }
        continue;
      case "x":
      case "b":
      case "B":
        size = 1;
        break;
      case "h":
      case "H":
        size = 2;
        break;
      case "i":
      case "I":
        size = given ?? 4;
        if (size > MAX_INTEGER_BYTES) {
          raise(`integral size ${size} is larger than limit of ${MAX_INTEGER_BYTES}`);
        }
        break;
      case "f":
        size = 4;
        break;
      case "l":
      case "L":
      case "T":
      case "d":
        size = 8;
        break;
      case "s":
        break;
      case "c":
        size = given ?? 1;
        break;
      default:
        raise(`invalid format option '${kind}'`);
    }
    const wanted = Math.min(size, align);
    const padding = wanted > 1 && kind !== "c" && kind !== "x"
      ? (wanted - position() % wanted) % wanted
      : 0;
    yield { kind, size, isLittle, padding };
  }
}

function integerBytes(value: number, size: number, isLittle: boolean): string {
  let rest = BigInt(toInteger(value));
  const codes: number[] = [];
  for (let i = 0; i < size; i++) {
    codes.push(Number(rest & 0xffn));
    rest >>= 8n;
  }
  return String.fromCharCode(...(isLittle ? codes : codes.reverse()));
}

function floatBytes(value: number, size: number, isLittle: boolean): string {
  const view = new DataView(new ArrayBuffer(size));
  if (size === 4) view.setFloat32(0, value, isLittle);
  else view.setFloat64(0, value, isLittle);
  return String.fromCharCode(...new Uint8Array(view.buffer));
}

function readInteger(text: string, isLittle: boolean, isSigned: boolean): number {
  let value = 0n;
  for (let i = 0; i < text.length; i++) {
    value = value << 8n | BigInt(text.charCodeAt(isLittle ? text.length - 1 - i : i));
  }
  return Number(
    isSigned ? BigInt.asIntN(Math.min(64, text.length * 8), value) : BigInt.asUintN(64, value),
  );
}

/** The functions of `struct`. */
export function structLibrary(): Record<string, LuaFunction> {
  return {
    pack: (formatValue, ...args) => {
      let result = "";
      let next = 0;
      for (const field of fieldsOf(checkText(formatValue, 1, "pack"), () => result.length)) {
        const { kind, size, isLittle, padding } = field;
        result += "\0".repeat(padding);
        if (kind === "x") {
          result += "\0";
          continue;
        }
        const value = args[next++];
        const at = next + 1;
        if (kind === "s") result += `${checkText(value, at, "pack")}\0`;
        else if (kind === "c") {
          const text = checkText(value, at, "pack");
          const wanted = size === 0 ? text.length : size;
          if (text.length < wanted) raise(`bad argument #${at} to 'pack' (string too short)`);
          result += text.slice(0, wanted);
        } else if (kind === "f" || kind === "d") {
          result += floatBytes(checkNumber(value, at, "pack"), size, isLittle);
        } else result += integerBytes(checkNumber(value, at, "pack"), size, isLittle);
      }
      return result;
    },
    unpack: (formatValue, source, start) => {
      const format = checkText(formatValue, 1, "unpack");
      const text = checkText(source, 2, "unpack");
      let at = optionalInteger(start, 1, 3, "unpack") - 1;
      if (at < 0) raise("offset must be 1 or greater");
      const values: unknown[] = [];
      for (const { kind, size, isLittle, padding } of fieldsOf(format, () => at)) {
        at += padding;
        let length = size;
        if (kind === "c" && size === 0) {
          const previous = values.pop();
          if (typeof previous !== "number") raise("format 'c0' needs a previous size");
          length = previous;
        }
        if (kind === "s") {
          const end = text.indexOf("\0", at);
          if (end < 0) raise("unfinished string in data");
          values.push(text.slice(at, end));
          at = end + 1;
          continue;
        }
        if (length < 0 || at + length > text.length) {
          raise("bad argument #2 to 'unpack' (data string too short)");
        }
        const part = text.slice(at, at + length);
        at += length;
        if (kind === "c") values.push(part);
        else if (kind === "f" || kind === "d") {
          const view = new DataView(Uint8Array.from(part, (char) => char.charCodeAt(0)).buffer);
          values.push(size === 4 ? view.getFloat32(0, isLittle) : view.getFloat64(0, isLittle));
        } else if (kind !== "x") values.push(readInteger(part, isLittle, /[bhil]/.test(kind)));
      }
      return [...values, at + 1];
    },
    size: (formatValue) => {
      let total = 0;
      for (
        const { kind, size, padding } of fieldsOf(checkText(formatValue, 1, "size"), () => total)
      ) {
        if (kind === "s") raise("bad argument #1 to 'size' (option 's' has no fixed size)");
        if (kind === "c" && size === 0) raise("bad argument #1 to 'size' (variable-length format)");
        total += padding + size;
      }
      return total;
    },
  };
}
