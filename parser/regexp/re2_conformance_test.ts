/** The tables of Go's `regexp/testdata`: RE2's search log, and AT&T's testregex as edited for RE2. */
import { assertEquals } from "@std/assert";
import { SUITES } from "../../_internal/testing/suites.ts";
import { Re2, Re2Error, type Re2Match } from "./mod.ts";

function readLines(name: string): string[] {
  try {
    return Deno.readTextFileSync(`${SUITES}/tsdb/regexp/${name}`).split("\n");
  } catch {
    return [];
  }
}

const searchLog = readLines("re2-search.txt");
const ignore = searchLog.length === 0;
const note = ignore ? " (ignored: the suite tsdb/regexp is absent)" : "";
const encoder = new TextEncoder();

/** Resolves the C escapes that the tables use. */
function unescape(text: string): string {
  return text.replace(
    /\\(?:x(\w\w)|(.))/g,
    (_, hex, letter) =>
      hex ? String.fromCharCode(parseInt(hex, 16)) : letter === "n" ? "\n" : letter,
  );
}

/** Writes a match as the log does, with offsets in UTF-8. */
function logged(text: string, match: Re2Match | undefined): string {
  const offset = (at: number) => encoder.encode(text.slice(0, at)).length;
  return match?.spans.map((span) => span?.map(offset).join("-") ?? "-").join(" ") ?? "-";
}

Deno.test({
  name: `\`Re2\` agrees with RE2's search log in four modes${note}`,
  ignore,
  fn() {
    const counts = { passed: 0, singleByte: 0 };
    const failures: string[] = [];
    let texts: string[] = [];
    let section = "";
    let pattern = "";
    let index = 0;
    for (const line of searchLog) {
      if (line === "strings") texts = [];
      if (line === "strings" || line === "regexps") section = line;
      else if (line.startsWith('"')) {
        if (section === "strings") texts.push(unescape(line.slice(1, -1)));
        else [pattern, index] = [unescape(line.slice(1, -1)), 0];
      } else if (/^[-\d]/.test(line)) {
        const text = texts[index++]!;
        if (pattern.includes("\\C")) counts.singleByte++;
        else {
          const actual = [new Re2(pattern), new Re2(pattern, { longest: true })].flatMap((re) => {
            assertEquals(re.test(text), re.exec(text) !== undefined, pattern);
            return [logged(text, re.execWhole(text)), logged(text, re.exec(text))];
          }).join(";");
          if (actual === line) counts.passed++;
          else failures.push(`${pattern} on ${JSON.stringify(text)}: ${actual}, not ${line}`);
        }
      }
    }
    assertEquals(failures, []);
    // Skipped: `\C` reads one byte of UTF-8, which a string does not have. Go leaves it out too.
    assertEquals(counts, { passed: 1808, singleByte: 80 });
  },
});

Deno.test({
  name: `\`Re2\` passes AT&T's testregex tables${note}`,
  ignore,
  fn() {
    const counts = { passed: 0, basicSyntax: 0 };
    const failures: string[] = [];
    let pattern = "";
    for (const line of ["basic.dat", "nullsubexpr.dat", "repetition.dat"].flatMap(readLines)) {
      const [label = "", source = "", subject = "", expected] = line.split(/\t+/);
      const flags = label.replace(/^(:.*:|\{)/, "");
      if (expected === undefined || !/^[BEL]/.test(flags)) continue;
      const read = (field: string) => flags.includes("$") ? unescape(field) : field;
      if (source !== "SAME") pattern = flags.includes("L") ? Re2.escape(source) : read(source);
      if (!/[EL]/.test(flags)) {
        counts.basicSyntax++;
        continue;
      }
      let actual: string;
      try {
        const match = new Re2(pattern, { ignoreCase: flags.includes("i"), longest: true })
          .exec(subject === "NULL" ? "" : read(subject));
        // As in Go's own runner, only the spans that the row lists are compared.
        actual = match?.spans.slice(0, expected.split("(").length - 1 || 1)
          .map((span) => `(${span ?? "?,?"})`).join("") ?? "NOMATCH";
      } catch (error) {
        if (!(error instanceof Re2Error && error.message.includes("repeat count"))) throw error;
        actual = "BADBR";
      }
      if (actual === expected) counts.passed++;
      else failures.push(`${line}: ${actual}`);
    }
    assertEquals(failures, []);
    // Skipped: the rows for POSIX's basic syntax alone, which RE2 does not have.
    assertEquals(counts, { passed: 347, basicSyntax: 12 });
  },
});
