/** `io`, `os` and `debug`: for programs that may do what their process may. */
import {
  closeSync,
  existsSync,
  fstatSync,
  openSync,
  readFileSync,
  readSync,
  renameSync,
  rmSync,
  writeSync,
} from "node:fs";
import { constants, tmpdir } from "node:os";
import process from "node:process";
import { callerClock } from "../../_internal/time.ts";
import { checkInteger, checkNumber, checkTable, checkText, optionalInteger } from "./_arguments.ts";
import { raise } from "./_errors.ts";
import { LuaSyntaxFault } from "./_lexer.ts";
import { EMPTY, type Loader, withoutByteOrderMark } from "./_loader.ts";
import type { Machine } from "./_machine.ts";
import { parseNumber } from "./_number.ts";
import { type LuaFunction, type Operators, typeOf, Userdata } from "./_operators.ts";
import { LuaTable } from "./table.ts";

const BUFFER_BYTES = 16_384;

/** An open file: reads through a buffer, writes at once. */
class LuaFile {
  #buffer = "";
  /** The offset of the next read, or undefined for streams. */
  #at: number | undefined;
  isClosed = false;

  constructor(readonly fd: number, readonly isAppending = false) {
    this.#at = fstatSync(fd).isFile() ? 0 : undefined;
  }

  #fill(): boolean {
    const bytes = new Uint8Array(BUFFER_BYTES);
    const count = readSync(this.fd, bytes, 0, bytes.length, this.#at ?? null);
    if (count === 0) return false;
    if (this.#at !== undefined) this.#at += count;
    for (let i = 0; i < count; i += 4096) {
      this.#buffer += String.fromCharCode(...bytes.subarray(i, Math.min(count, i + 4096)));
    }
    return true;
  }

  #take(count: number): string {
    const text = this.#buffer.slice(0, count);
    this.#buffer = this.#buffer.slice(count);
    return text;
  }

  /** A line without its end; undefined at the end of the file. */
  line(): string | undefined {
    let from = 0;
    for (;;) {
      const end = this.#buffer.indexOf("\n", from);
      if (end >= 0) return this.#take(end + 1).slice(0, -1);
      from = this.#buffer.length;
      if (!this.#fill()) return this.#buffer === "" ? undefined : this.#take(from);
    }
  }

  /** Up to that many bytes; undefined at the end of the file. */
  bytes(count: number): string | undefined {
    while (this.#buffer.length < count && this.#fill());
    if (this.#buffer === "" && (count > 0 || !this.#fill())) return undefined;
    return this.#take(count);
  }

  /** Everything that is left. */
  all(): string {
    while (this.#fill());
    return this.#take(this.#buffer.length);
  }

  /** A number, or undefined. */
  number(): number | undefined {
    for (;;) {
      const found =
        /^\s*([+-]?(?:0[xX][0-9a-fA-F]+|(?:\d+\.?\d*|\.\d+)(?:[eE][+-]?\d+)?))(?=[^\w.])/.exec(
          this.#buffer,
        );
      if (found !== null || !this.#fill()) {
        const last = found ?? /^\s*([+-]?[\w.]+)/.exec(this.#buffer);
        if (last === null) return undefined;
        this.#take(last[0].length);
        return parseNumber(last[1]!);
      }
    }
  }

  write(text: string): void {
    const bytes = Uint8Array.from(text, (char) => char.charCodeAt(0));
    if (this.#at !== undefined) {
      this.#at -= this.#buffer.length;
      this.#buffer = "";
      if (this.isAppending) this.#at = fstatSync(this.fd).size;
    }
    for (let done = 0; done < bytes.length;) {
      const count = writeSync(this.fd, bytes, done, bytes.length - done, this.#at ?? null);
      done += count;
      if (this.#at !== undefined) this.#at += count;
    }
  }

  seek(whence: string, offset: number): number {
    if (this.#at === undefined) throw new Error("Illegal seek");
    const base = whence === "set"
      ? 0
      : whence === "end"
      ? fstatSync(this.fd).size
      : this.#at - this.#buffer.length;
    this.#at = base + offset;
    this.#buffer = "";
    return this.#at;
  }

  close(): void {
    this.isClosed = true;
    if (this.fd > 2) closeSync(this.fd);
  }
}

/** A failure as Lua reports it: nil, the message, a number. */
function failure(error: unknown, path?: string): unknown[] {
  const { code = "", errno = 0, message } = error as {
    code?: string;
    errno?: number;
    message: string;
  };
  const texts: Record<string, string> = {
    ENOENT: "No such file or directory",
    EACCES: "Permission denied",
    EBADF: "Bad file descriptor",
    EISDIR: "Is a directory",
  };
  const text = texts[code] ?? message;
  // Some of Deno's errors have a code but no number.
  const number = Math.abs(errno) || (constants.errno[code as keyof typeof constants.errno] ?? 0);
  return [undefined, path === undefined ? text : `${path}: ${text}`, number];
}

/** The functions of `io`. */
export function ioLibrary(operators: Operators): Record<string, unknown> {
  const metatable = new LuaTable();
  const wrap = (file: LuaFile): Userdata => {
    const userdata = new Userdata(file);
    userdata.metatable = metatable;
    return userdata;
  };
  const fileOf = (value: unknown, name: string): LuaFile => {
    if (!(value instanceof Userdata && value.value instanceof LuaFile)) {
      raise(
        `bad argument #1 to '${name}' (FILE* expected, got ${
          value === undefined ? "no value" : typeOf(value)
        })`,
      );
    }
    if (value.value.isClosed) raise("attempt to use a closed file");
    return value.value;
  };
  const read = (file: LuaFile, formats: unknown[]): unknown => {
    const results: unknown[] = [];
    for (const format of formats.length === 0 ? ["*l"] : formats) {
      const result = typeof format === "number"
        ? file.bytes(format)
        : format === "*l"
        ? file.line()
        : format === "*a"
        ? file.all()
        : format === "*n"
        ? file.number()
        : raise("bad argument #1 to 'read' (invalid format)");
      results.push(result);
      if (result === undefined) break;
    }
    return results;
  };
  const write = (file: LuaFile, values: unknown[]): unknown => {
    file.write(values.map((value, i) => checkText(value, i + 1, "write")).join(""));
    return true;
  };
  const open = (path: string, mode: string): Userdata => {
    const flags = mode.replace("b", "");
    if (!/^[rwa]\+?$/.test(flags)) raise(`bad argument #2 to 'open' (invalid mode '${mode}')`);
    return wrap(
      new LuaFile(openSync(path, flags.startsWith("a") ? "a+" : flags), flags.startsWith("a")),
    );
  };
  /** Opens a file for the function `name`, which reports a failure as an error and not in its results. */
  const openOrRaise = (path: string, mode: string, name: string): Userdata => {
    try {
      return open(path, mode);
    } catch (error) {
      raise(`bad argument #1 to '${name}' (${failure(error, path)[1]})`);
    }
  };
  const lines = (file: LuaFile, closes: boolean): LuaFunction => () => {
    if (file.isClosed) raise("file is already closed");
    const line = attempt(() => file.line());
    if (line instanceof Array) raise(line[1]);
    if (line === undefined && closes) file.close();
    return line;
  };
  const methods: Record<string, LuaFunction> = {
    close: (file) => {
      fileOf(file, "close").close();
      return true;
    },
    flush: (file) => {
      fileOf(file, "flush");
      return true;
    },
    lines: (file) => lines(fileOf(file, "lines"), false),
    read: (file, ...formats) => attempt(() => read(fileOf(file, "read"), formats)),
    seek: (file, whence = "cur", offset = 0) => {
      try {
        return fileOf(file, "seek").seek(
          checkText(whence, 1, "seek"),
          checkNumber(offset, 2, "seek"),
        );
      } catch (error) {
        if (error instanceof Error) return failure(error);
        throw error;
      }
    },
    setvbuf: () => true,
    write: (file, ...values) => attempt(() => write(fileOf(file, "write"), values)),
  };
  const table = new LuaTable();
  for (const [name, method] of Object.entries(methods)) table.set(name, method);
  metatable.set("__index", table);
  metatable.set("__gc", (file: unknown) => {
    fileOf(file, "__gc");
    return EMPTY;
  });
  metatable.set(
    "__tostring",
    (file: Userdata) =>
      (file.value as LuaFile).isClosed ? "file (closed)" : `file (${operators.addressOf(file)})`,
  );
  const standard = {
    stdin: wrap(new LuaFile(0)),
    stdout: wrap(new LuaFile(1)),
    stderr: wrap(new LuaFile(2)),
  };
  let input = standard.stdin;
  let output = standard.stdout;
  const attempt = (run: () => unknown, path?: string): unknown => {
    try {
      return run();
    } catch (error) {
      if (error instanceof Error) return failure(error, path);
      throw error;
    }
  };
  return {
    ...standard,
    close: (file: unknown = output) => methods.close!(file),
    flush: () => true,
    input: (file: unknown) => {
      if (typeof file === "string") input = openOrRaise(file, "r", "input");
      else if (file !== undefined) input = file as Userdata;
      return input;
    },
    lines: (path: unknown) =>
      path === undefined
        ? lines(fileOf(input, "lines"), false)
        : lines(fileOf(openOrRaise(checkText(path, 1, "lines"), "r", "lines"), "lines"), true),
    open: (path: unknown, mode: unknown = "r") => {
      const name = checkText(path, 1, "open");
      return attempt(() => open(name, checkText(mode, 2, "open")), name);
    },
    output: (file: unknown) => {
      if (typeof file === "string") output = openOrRaise(file, "w", "output");
      else if (file !== undefined) output = file as Userdata;
      return output;
    },
    read: (...formats: unknown[]) => attempt(() => read(fileOf(input, "read"), formats)),
    tmpfile: () => {
      const path = temporaryName();
      return attempt(() => {
        const file = open(path, "w+");
        if (process.platform !== "win32") rmSync(path);
        return file;
      });
    },
    type: (value: unknown) =>
      value instanceof Userdata && value.value instanceof LuaFile
        ? value.value.isClosed ? "closed file" : "file"
        : undefined,
    write: (...values: unknown[]) => attempt(() => write(fileOf(output, "write"), values)),
  };
}

function temporaryName(): string {
  return `${tmpdir()}/lua_${crypto.randomUUID()}`;
}

const DAYS = "Sunday Monday Tuesday Wednesday Thursday Friday Saturday".split(" ");
const MONTHS =
  "January February March April May June July August September October November December".split(
    " ",
  );

/** One directive of `strftime`. */
function dateField(date: Date, letter: string, utc: boolean): string {
  const two = (value: number): string => String(value).padStart(2, "0");
  const get = (
    name: "FullYear" | "Month" | "Date" | "Day" | "Hours" | "Minutes" | "Seconds",
  ): number => utc ? date[`getUTC${name}`]() : date[`get${name}`]();
  const all = (pattern: string): string => formatDate(date, pattern, utc);
  const fields: Record<string, () => string> = {
    a: () => DAYS[get("Day")]!.slice(0, 3),
    A: () => DAYS[get("Day")]!,
    b: () => MONTHS[get("Month")]!.slice(0, 3),
    B: () => MONTHS[get("Month")]!,
    c: () => all("%a %b ") + String(get("Date")).padStart(2) + all(" %H:%M:%S %Y"),
    d: () => two(get("Date")),
    H: () => two(get("Hours")),
    I: () => two(get("Hours") % 12 || 12),
    j: () => String(dayOfYear(date, utc)).padStart(3, "0"),
    m: () => two(get("Month") + 1),
    M: () => two(get("Minutes")),
    p: () => get("Hours") < 12 ? "AM" : "PM",
    S: () => two(get("Seconds")),
    w: () => String(get("Day")),
    x: () => all("%m/%d/%y"),
    X: () => all("%H:%M:%S"),
    y: () => two(get("FullYear") % 100),
    Y: () => String(get("FullYear")),
    Z: () => utc ? "GMT" : "",
    "%": () => "%",
  };
  return fields[letter]?.() ?? `%${letter}`;
}

function dayOfYear(date: Date, utc: boolean): number {
  const [year, month, day] = utc
    ? [date.getUTCFullYear(), date.getUTCMonth(), date.getUTCDate()]
    : [date.getFullYear(), date.getMonth(), date.getDate()];
  return Math.round((Date.UTC(year, month, day) - Date.UTC(year, 0, 1)) / 86_400_000) + 1;
}

function formatDate(date: Date, pattern: string, utc: boolean): string {
  return pattern.replace(/%(.)/g, (_, letter: string) => dateField(date, letter, utc));
}

/** The functions of `os`. */
export function osLibrary(): Record<string, LuaFunction> {
  const attempt = (run: () => void, path: string): unknown => {
    try {
      run();
      return true;
    } catch (error) {
      return failure(error, path);
    }
  };
  return {
    clock: () => process.cpuUsage().user / 1e6 + process.cpuUsage().system / 1e6,
    date: (pattern = "%c", time) => {
      const text = checkText(pattern, 1, "date");
      const date = new Date(
        time === undefined ? callerClock.now() : checkNumber(time, 2, "date") * 1000,
      );
      const utc = text.startsWith("!");
      const bare = utc ? text.slice(1) : text;
      if (!bare.startsWith("*t")) return formatDate(date, bare, utc);
      const table = new LuaTable();
      const fields = { year: "Y", month: "m", day: "d", hour: "H", min: "M", sec: "S" };
      for (const [name, letter] of Object.entries(fields)) {
        table.set(name, Number(dateField(date, letter, utc)));
      }
      table.set("wday", Number(dateField(date, "w", utc)) + 1);
      table.set("yday", dayOfYear(date, utc));
      table.set("isdst", false);
      return table;
    },
    difftime: (a, b = 0) => checkNumber(a, 1, "difftime") - checkNumber(b, 2, "difftime"),
    exit: (code) => process.exit(optionalInteger(code, 0, 1, "exit")),
    getenv: (name) => process.env[checkText(name, 1, "getenv")],
    remove: (path) => attempt(() => rmSync(checkText(path, 1, "remove")), String(path)),
    rename: (from, to) =>
      attempt(
        () => renameSync(checkText(from, 1, "rename"), checkText(to, 2, "rename")),
        String(from),
      ),
    setlocale: (locale) =>
      locale === undefined || locale === "C" || locale === "" ? "C" : undefined,
    time: (table) => {
      if (table === undefined) return Math.floor(callerClock.now() / 1000);
      checkTable(table, 1, "time");
      const field = (name: string, otherwise?: number): number => {
        const value = table.get(name) ?? otherwise;
        if (value === undefined) raise(`field '${name}' missing in date table`);
        return checkInteger(value, 1, "time");
      };
      return new Date(
        field("year"),
        field("month") - 1,
        field("day"),
        field("hour", 12),
        field("min", 0),
        field("sec", 0),
      ).getTime() / 1000;
    },
    tmpname: () => temporaryName(),
  };
}

/** The functions that load other files: `require`, `dofile`, `loadfile`, and the table `package`. */
export function packageLibrary(
  operators: Operators,
  loader: Loader,
  globals: LuaTable,
): Record<string, unknown> {
  const loaded = new LuaTable();
  const preload = new LuaTable();
  const library = new LuaTable();
  library.set("loaded", loaded);
  library.set("preload", preload);
  library.set("path", "./?.lua;./?/init.lua");
  for (const [name, value] of globals) if (value instanceof LuaTable) loaded.set(name, value);
  const load = (path: string): unknown => {
    let source: string;
    try {
      source = readFileSync(path, "latin1");
    } catch (error) {
      return [undefined, `cannot open ${(failure(error, path)[1])}`];
    }
    try {
      return loader.load(withoutByteOrderMark(source, `@${path}`), `@${path}`);
    } catch (error) {
      if (error instanceof LuaSyntaxFault) return [undefined, error.message];
      throw error;
    }
  };
  const run = (path: string, ...args: unknown[]): unknown => {
    const chunk = load(path);
    if (chunk instanceof Array) raise(chunk[1] as string, 0);
    return operators.machine.call(chunk as LuaFunction, ...args);
  };
  return {
    package: library,
    dofile: (path: unknown) => run(checkText(path, 1, "dofile")),
    loadfile: (path: unknown) => load(checkText(path, 1, "loadfile")),
    require: (value: unknown) => {
      const name = checkText(value, 1, "require");
      const known = loaded.get(name);
      if (known !== undefined) return known;
      const ready = preload.get(name);
      const patterns = checkText(library.get("path"), 1, "require").split(";");
      const paths = patterns.map((pattern) => pattern.replaceAll("?", name.replaceAll(".", "/")));
      const found = paths.find((path) => existsSync(path));
      if (ready === undefined && found === undefined) {
        const tried = [
          `no field package.preload['${name}']`,
          ...paths.map((path) => `no file '${path}'`),
        ];
        raise(`module '${name}' not found:${tried.map((text) => `\n\t${text}`).join("")}`);
      }
      const result = ready === undefined ? run(found!, name) : operators.callOne(ready, name);
      const first = result instanceof Array ? result[0] : result;
      if (first !== undefined) loaded.set(name, first);
      else if (loaded.get(name) === undefined) loaded.set(name, true);
      return loaded.get(name);
    },
  };
}

/** The functions of `debug` that need no hooks. */
export function debugLibrary(
  operators: Operators,
  machine: Machine,
  loader: Loader,
): Record<string, LuaFunction> {
  const traceback: LuaFunction = (message, level) => {
    if (message !== undefined && typeof message !== "string" && typeof message !== "number") {
      return message;
    }
    const places = machine.handled?.places() ??
      loader.places(optionalInteger(level, 1, 2, "traceback"));
    const lines = places.map((place) => place === "..." ? "\t..." : `\t${place}: in function <?>`);
    const head = message === undefined ? [] : [operators.toText(message)];
    return [...head, "stack traceback:", ...lines].join("\n");
  };
  return {
    getinfo: (value, what = "flnSu") => {
      const activation = typeof value === "number" ? loader.activation(value) : undefined;
      const info = typeof value === "function" ? loader.infoOf(value) : activation?.info;
      if (typeof value === "number" && activation === undefined) return undefined;
      const table = new LuaTable();
      const wants = (letter: string): boolean => (what as string).includes(letter);
      if (wants("S")) {
        table.set("source", info?.name ?? "=[C]");
        table.set("short_src", info?.prototype.chunk ?? "[C]");
        table.set("what", info === undefined ? "C" : info.prototype.line === 0 ? "main" : "Lua");
        table.set("linedefined", info?.prototype.line ?? -1);
        table.set("lastlinedefined", info?.prototype.lastLine ?? -1);
      }
      if (wants("l")) table.set("currentline", activation?.line ?? -1);
      if (wants("n")) {
        const [kind = "", name] = /^(\w+) '(.*)'$/.exec(activation?.name ?? "")?.slice(1) ?? [];
        table.set("name", name);
        table.set("namewhat", kind);
      }
      if (wants("u")) table.set("nups", info?.cells.length ?? 0);
      if (wants("f")) table.set("func", typeof value === "function" ? value : undefined);
      return table;
    },
    getmetatable: (value) => operators.metatableOf(value),
    getupvalue: (value, index) => {
      const info = loader.infoOf(value);
      const cell = info?.cells[index - 1];
      return cell === undefined ? EMPTY : [info!.prototype.upvalues[index - 1], cell.v];
    },
    setmetatable: (value, metatable) => {
      operators.setMetatable(value, metatable);
      return true;
    },
    setupvalue: (value, index, content) => {
      const info = loader.infoOf(value);
      const cell = info?.cells[index - 1];
      if (cell === undefined) return EMPTY;
      cell.v = content;
      return info!.prototype.upvalues[index - 1];
    },
    traceback,
  };
}
