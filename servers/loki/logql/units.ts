/** Durations, sizes and IP addresses in queries and fields. */
import { BlockList, isIP } from "node:net";
import { parseNanoseconds } from "../../../_internal/cli/units.ts";
import { quote } from "../../../_internal/go_text.ts";

const MAX_LENGTH = 64;

/** Reads a duration such as `1.5s` or `2h45m`, in Go's form or Prometheus'. */
export function parseSeconds(text: string): number | undefined {
  if (text.length > MAX_LENGTH) return undefined;
  const nanos = parseNanoseconds(/^[+-]/.test(text) ? text.slice(1) : text);
  return nanos && (text[0] === "-" ? -nanos : nanos) / 1e9;
}

/** Reads a duration in a line. Unlike one in a query, it has no unit above hours. */
export function parseGoSeconds(text: string): number | undefined {
  return /[dwy]/.test(text) ? undefined : parseSeconds(text);
}

/** The `__error_details__` of a value that cannot be read, which are the messages of Go's parsers. */
export function faultOf(parse: (text: string) => number | undefined, value: string): string {
  const text = value.slice(0, MAX_LENGTH), [number] = /^[\d.,]*/.exec(text)!;
  if (parse === parseGoSeconds) {
    const unit = /^[+-]?(?:[\d.]+(?:[nuµμm]s|[smh])(?=\d))*\d[\d.]*(\D*)/.exec(text)?.[1];
    const problem = unit
      ? `unknown unit ${quote(unit)} in`
      : unit === ""
      ? "missing unit in"
      : "invalid";
    return `time: ${problem} duration ${quote(text)}`;
  }
  if (parse === parseBytes && number) {
    return `unhandled size name: ${text.slice(number.length).trim().toLowerCase()}`;
  }
  return `strconv.ParseFloat: parsing ${
    quote(parse === parseBytes ? number : text)
  }: invalid syntax`;
}

/** Reads a size such as `20KB` (20,000 bytes) or `1.5 MiB`. */
export function parseBytes(text: string): number | undefined {
  const match = text.length <= MAX_LENGTH &&
    /^(\d[\d,]*(?:\.\d*)?|\.\d+) *(?:([kmgtpe])(i?))?b?$/i.exec(text);
  if (!match) return undefined;
  const power = match[2] ? "kmgtpe".indexOf(match[2].toLowerCase()) + 1 : 0;
  return Math.floor(Number(match[1]!.replaceAll(",", "")) * (match[3] ? 1024 : 1000) ** power);
}

/** Returns a test for the addresses of `ip("…")`: one address, a range with `-`, or a subnet. */
export function ipMatcher(pattern: string): (address: string) => boolean {
  const [, first = "", separator, second = ""] = /^([^/-]*)(?:([/-])(.*))?$/s.exec(pattern)!;
  const version = isIP(first), family = version === 4 ? "ipv4" : "ipv6", list = new BlockList();
  const isValid = separator === "/"
    ? /^\d+$/.test(second) && Number(second) <= (version === 4 ? 32 : 128)
    : separator === undefined || isIP(second) === version;
  if (version === 0 || !isValid) throw new Error(`ip: invalid pattern: ${JSON.stringify(pattern)}`);
  if (separator === "/") list.addSubnet(first, Number(second), family);
  else if (separator === "-") list.addRange(first, second, family);
  else list.addAddress(first, family);
  return (address) =>
    address.length < MAX_LENGTH && isIP(address) === version && list.check(address, family);
}

/** The parts of a line that may be IP addresses. */
export function addressesIn(line: string): string[] {
  const runs = line.match(/[\da-fA-F:.]{2,}/g) ?? [];
  return runs.filter((run) => run.length < 2 * MAX_LENGTH).flatMap((run) => [
    ...run.match(/(?<!\d)\d{1,3}(?:\.\d{1,3}){3}(?!\d)/g) ?? [],
    ...run.includes(":") ? [run.replace(/\.+$/, "")] : [],
  ]);
}
