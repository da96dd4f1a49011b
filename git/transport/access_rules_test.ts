// @ts-nocheck: tests need no type annotations
import { assertEquals, assertThrows } from "@std/assert";
import { createHash } from "node:crypto";
import { GitError } from "../errors.ts";
import { accessRules } from "./access_rules.ts";

function readable(rules, secret = "tok") {
  const headers = { authorization: `Bearer ${secret}` };
  const request = new Request("http://localhost/", { headers });
  return ["team/a", "secret.git"].filter((repository) =>
    accessRules(rules)({ repository, write: false, request }) === true
  );
}

Deno.test("`accessRules()` grants nothing for a comment", () => {
  for (const comment of [" # was: *", "\t#not secret", "# not secret", " # it's *\r", "\r# *"]) {
    assertEquals(readable(`ci tok write team/*${comment}`), ["team/a"], comment);
    assertEquals(readable(`* - read "team/a"${comment}`), ["team/a"], comment);
  }
  assertThrows(() => accessRules("ci tok read # *"), Error, "line 1");
});

Deno.test("`accessRules()` keeps a # that is quoted or in a secret", () => {
  assertEquals(readable("ci #t#k read team/*", "#t#k"), ["team/a"]);
  assertEquals(readable('ci tok read "#" team/*'), ["team/a"]);
});

Deno.test("`accessRules()` reads a SHA-256 in any case", () => {
  const hex = createHash("sha256").update("tok").digest("hex");
  for (const hash of [`SHA256:${hex}`, `Sha256:${hex}`, `sha256:${hex.toUpperCase()}`]) {
    assertEquals(readable(`ci ${hash} read team/*`), ["team/a"]);
    assertEquals(readable(`ci ${hash} read team/*`, hash), []);
  }
});

Deno.test("`accessRules()` refuses other hashes, and patterns that are not globs", () => {
  const secrets = [
    `SHA256:${"A".repeat(43)}`,
    `$2y$05$${"a".repeat(53)}`,
    `sha1:${"a".repeat(40)}`,
  ];
  const patterns = [
    "!secret",
    "team/:name",
    "team/{a,b}",
    "^team/.*",
    "team/a$",
    "/team/*",
    "-a",
    "[ü]*",
  ];
  for (const secret of [...secrets, "${PASSWORD}"]) {
    assertThrows(() => accessRules(`ada tok read *\nci ${secret} read *`), TypeError, "line 2");
  }

  for (const line of patterns.map((pattern) => `ci tok read * ${pattern}`)) {
    const rules = `ada tok write team/[ab]? "my project"\n${line}`;
    assertThrows(() => accessRules(rules), GitError, "line 2", line);
  }
});

Deno.test("`accessRules()` skips a byte order mark", () => {
  const request = new Request("http://localhost/", {
    headers: { authorization: `Basic ${btoa("ci:tok")}` },
  });
  const access = { repository: "a", write: false, request };
  assertEquals(accessRules("\ufeffci tok read *")(access), true);
});
