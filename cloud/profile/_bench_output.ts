/** Finds the figures in the output of a benchmark. */
import { stripVTControlCharacters } from "node:util";

export type Figure = [name: string, value: number, unit: string];

const NANOSECONDS: Readonly<Record<string, number>> = { ps: 1e-3, ns: 1, µs: 1e3, ms: 1e6, s: 1e9 };

interface DenoBench {
  name: string;
  group: string | null;
  results: { ok?: { avg: number } }[];
}

function fromDenoJson(output: string): Figure[] {
  const start = output.search(/^\{$/m);
  if (start < 0 || !output.includes('"benches"')) return [];
  const { benches } = JSON.parse(output.slice(start, output.lastIndexOf("}") + 1));
  return benches.flatMap(({ name, group, results: [result] }: DenoBench) =>
    result?.ok ? [[group ? `${group}: ${name}` : name, result.ok.avg, "ns"]] : []
  );
}

function fromDenoTable(lines: readonly string[]): Figure[] {
  let group = "";
  return lines.flatMap((line): Figure[] => {
    if (line.startsWith("group ")) group = `${line.slice("group ".length)}: `;
    const [, name, value, unit] = /^\| (.+?) +\| +([\d.]+) ([pnµm]?s) \|/.exec(line) ?? [];
    return name ? [[group + name, Number(value) * NANOSECONDS[unit!]!, "ns"]] : [];
  });
}

/** The table of `deno task bench`, which repeats our figure beside each peer. */
function fromRatioTable(lines: readonly string[]): Figure[] {
  const rows = lines.map((line) => line.split(/ {2,}/)).filter(({ length }) => length === 6);
  if (rows[0]?.[2] !== "groundwork") return [];
  return rows.slice(1).map(([name, , value, , unit]) => [name!, Number(value), unit!]);
}

/** Go's format, which benchstat reads: `BenchmarkParse 1000 52.1 ns/op 16 B/op`. */
function fromGoLines(lines: readonly string[]): Figure[] {
  return lines.flatMap((line) => {
    const [, name, rest = ""] = /^Benchmark(\S+)\s+\d+\s+(.*)/.exec(line) ?? [];
    return [...rest.matchAll(/(\S+)\s+(\S+)/g)].map(([, value, unit]): Figure => [
      name!,
      Number(value),
      unit === "ns/op" ? "ns" : unit!,
    ]);
  });
}

export function figuresOf(output: string): Figure[] {
  const text = stripVTControlCharacters(output).replaceAll("\r\n", "\n");
  const lines = text.split("\n");
  return [fromDenoJson(text), fromDenoTable(lines), fromRatioTable(lines), fromGoLines(lines)]
    .flat().filter(([, value]) => value >= 0);
}
