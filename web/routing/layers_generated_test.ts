// @ts-nocheck: tests need no type annotations
// Needs Deno: it imports Hono from npm.
import { assert, assertEquals } from "@std/assert";
import { Hono } from "npm:hono@4.13.19";
import { Random } from "../../_internal/random.ts";
import { App } from "../app.ts";

const PREFIXES = ["/a", "/b", "/a/b"];
const PATTERNS = [undefined, undefined, "*", "/a", "/a/*", "/b/*", "/:name/*", "/a/b"];

/** Draws the steps that build an application. Each route has a path of its own. */
function drawSteps(random, base, depth, drawn) {
  const pick = (list) => list[random.below(list.length)];
  return Array.from({ length: 1 + random.below(5) }, () => {
    const kind = pick(["get", "get", "use", ...depth < 3 ? ["group", "route", "mount"] : []]);
    const id = drawn.count++;
    if (kind === "use") return { kind, id, pattern: pick(PATTERNS) };
    if (kind === "get") {
      const pattern = `${pick(["", ...PREFIXES])}/r${id}`;
      drawn.paths.push(base + pattern);
      return { kind, id, pattern };
    }

    const shared = pick(kind === "group" ? PREFIXES : ["", ...PREFIXES]);
    const prefix = kind === "mount" ? `${shared}/m${id}` : shared;
    return { kind, prefix, steps: drawSteps(random, base + prefix, depth + 1, drawn) };
  });
}

function build(Application, steps, app = new Application()) {
  for (const { kind, id, pattern, prefix, steps: inner } of steps) {
    const guard = (c, next) => c.req.header("x-lacks") === `${id}` ? c.text("no", 401) : next();
    if (kind === "get") app.get(pattern, (c) => c.text(`route ${id}`));
    else if (kind === "use") app.use(...pattern === undefined ? [] : [pattern], guard);
    else if (kind === "route") app.route(prefix || "/", build(Application, inner));
    else if (kind === "mount") app.mount(prefix, build(Application, inner).fetch);
    else build(Application, inner, Application === App ? app.group(prefix) : app.basePath(prefix));
  }
  return app;
}

function listGuards(steps) {
  return steps.flatMap((step) => step.kind === "use" ? [step] : listGuards(step.steps ?? []));
}

Deno.test("no route is open here and closed on Hono, in any order of groups, parts and mounts", async () => {
  let closedCount = 0;
  for (let seed = 1; seed <= 150; seed++) {
    const drawn = { count: 0, paths: [] };
    const steps = drawSteps(new Random(seed), "", 1, drawn);
    const ours = build(App, steps);
    const theirs = build(Hono, steps);

    for (const path of drawn.paths) {
      const label = `seed ${seed}, ${path}`;
      const expected = await (await theirs.request(path)).text();
      assertEquals(await (await ours.request(path)).text(), expected, label);

      for (const { id, pattern } of listGuards(steps)) {
        const init = { headers: { "x-lacks": `${id}` } };
        const { status } = await theirs.request(path, init);
        // Only a guard with a path may close more than on Hono.
        if (status === 200 && pattern !== undefined) continue;

        if (status === 401) closedCount++;
        assertEquals((await ours.request(path, init)).status, status, `${label}, guard ${id}`);
      }
    }
  }
  assert(closedCount > 100, `only ${closedCount} requests were refused`);
});
