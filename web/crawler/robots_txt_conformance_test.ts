/**
 * Runs `robots_test.cc` of google/robotstxt. The bodies of its tests use so little C++ that a few
 * replacements make them JavaScript, which runs in a context of its own. Strings hold bytes.
 */
import { assertEquals } from "@std/assert";
import { Buffer } from "node:buffer";
import { runInNewContext } from "node:vm";
import { conformanceTest } from "../../_internal/testing/suites.ts";
import { pathAndQuery, productToken, readDirectives } from "./_robots_syntax.ts";
import { RobotsTxt } from "./robots_txt.ts";

const bytes = (text: string) => Buffer.from(text, "latin1");

function toJavaScript(body: string): string {
  return body
    .replace(/"\n\s*"/g, "")
    .replace(
      /(?:static )?(?:const )?(?:absl::string_view|std::string|size_t|int|char) (\w+)(?:\[\])?/g,
      'let $1 = ""; $1',
    )
    .replace(/RobotsStatsReporter (\w+)/g, "const $1 = {}")
    .replace(/absl::StrAppend\(&(\w+),/g, "$1 += StrCat(")
    .replace(/(?:absl::string_view|std::string)\(/g, "String(")
    .replace(/\.(?:length|size)\(\)/g, ".length")
    .replace(/\w+::|&(?=report)/g, "");
}

function report(text: string) {
  const all = readDirectives(bytes(text));
  const valid = all.filter(({ key }) => /^(?:user-agent|allow|disallow|sitemap)$/.test(key));
  return {
    valid_directives: () => valid.length,
    unknown_directives: () => all.length - valid.length,
    last_line_seen: () => all.at(-1)?.line,
    sitemap: () => new RobotsTxt(bytes(text), "").sitemaps.join(""),
  };
}

conformanceTest(
  "`RobotsTxt` passes the tests of google/robotstxt",
  { suite: "robotstxt" },
  (folder) => {
    const source = Buffer.from(Deno.readFileSync(`${folder}/robots_test.cc`)).toString("latin1");
    let checks = 0;
    for (const [, name, body] of source.matchAll(/^TEST\(\w+, (\w+)\) (\{$.*?^\})/gms)) {
      const expect = (wanted: unknown, actual: unknown) =>
        assertEquals(actual, wanted, `${name}, check ${++checks}`);
      runInNewContext(toJavaScript(body!), {
        EXPECT_EQ: expect,
        EXPECT_TRUE: (actual: boolean) => expect(true, actual),
        EXPECT_FALSE: (actual: boolean) => expect(false, actual),
        StrCat: (...parts: string[]) => parts.join(""),
        IsUserAgentAllowed: (text: string, agent: string, url: string) =>
          new RobotsTxt(bytes(text), agent).allows(url),
        IsValidUserAgentToObey: (agent: string) => productToken(agent) === agent,
        ParseRobotsTxt: (text: string, target: object) => Object.assign(target, report(text)),
        TestPath: (url: string, path: string) => expect(path, pathAndQuery(url)),
        TestEscape: (pattern: string, escaped: string) =>
          expect(escaped, readDirectives(bytes(`allow: ${pattern}`))[0]!.value),
      });
    }
    // The file has 180 assertions, of which two are in helpers that are called 23 times.
    assertEquals(checks, 201);
  },
);
