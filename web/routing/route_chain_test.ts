import { assert, assertEquals } from "@std/assert";
import { randomIntegers } from "../../_internal/testing/random.ts";
import { drawSeeds, IS_SHORT_FORM } from "../../_internal/testing/seeds.ts";
import { App } from "../app.ts";
import type { Context, Middleware } from "../context.ts";
import { DESCEND } from "../request/request_link.ts";
import { routeChain } from "./route_chain.ts";
import { pathMatcher, scopes } from "./route_table.ts";

const PATTERN_SEGMENTS = ["a", "b", "a.b", "%61", ":p", ":q{[ab/]+}", ":r?", "a:s", "*"];
const PATH_SEGMENTS = ["a", "b", "a.b", "%61", "ab", "a%2Fb", "..%2Fb", "..%5ca"];

/** Runs the chain of a route with one middleware, and tells whether that was asked. */
function isAsked(scope: string, route: string, path: string): boolean {
  let wasAsked = false;
  const entry: Middleware = () => {
    wasAsked = true;
    return new Response();
  };
  scopes.set(entry, { method: "*", pattern: scope, inner: entry });
  const context = { path, [DESCEND]() {} } as Context;
  routeChain(route, [entry], () => new Response())(context);
  return wasAsked;
}

Deno.test("`routeChain()` leaves out the middleware of other paths", () => {
  assertEquals(isAsked("/admin/*", "/users/:id", "/users/a%40b"), false);
  assertEquals(isAsked("/:team/admin/*", "/:team/users", "/a/users"), false);
  assertEquals(isAsked("/admin/*", "/:page", "/about"), true);
});

/** Returns how many pairs of patterns it has checked. */
function checkPairs(seed: number): number {
  const random = randomIntegers(seed);
  const pathFrom = (segments: string[]) =>
    Array.from({ length: 1 + random(3) }, () => `/${segments[random(segments.length)]}`).join("");
  const patterns = Array.from({ length: 150 }, () => pathFrom(PATTERN_SEGMENTS)).flatMap((text) => {
    try {
      return { text, matches: pathMatcher(text) };
    } catch {
      // Not every such text is a pattern.
      return [];
    }
  });

  let pairs = 0;
  for (let round = 0; round < 150; round++) {
    const path = pathFrom(PATH_SEGMENTS);
    const matching = patterns.filter(({ matches }) => matches(path) !== undefined);
    for (const scope of matching) {
      const route = matching[random(matching.length)]!;
      const about = `seed ${seed}: ${scope.text} before ${route.text} for ${path}`;
      assert(isAsked(scope.text, route.text, path), about);
      pairs++;
    }
  }
  return pairs;
}

Deno.test("`routeChain()` keeps each middleware whose pattern matches the path (seeded)", () => {
  let pairs = 0;
  for (const seed of drawSeeds(2)) pairs += checkPairs(seed);
  if (IS_SHORT_FORM) assert(pairs > 500, `Only ${pairs} pairs matched`);
});

Deno.test("a guard runs for another route's path that names its own behind encoded slashes", async () => {
  const app = new App()
    .use("/admin/*", (c, _next) => c.text("Guarded", 403))
    .get("/admin/users", (c) => c.text("Users"))
    .get("/files/:name", (c) => c.text("File"));

  assertEquals((await app.request("/files/a%20b")).status, 200);
  assertEquals((await app.request("/files/..%2Fadmin%2Fusers")).status, 403);
});
