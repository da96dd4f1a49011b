// @ts-nocheck: tests need no type annotations
/** `--reuse-workers=check` in Vitest's default order, on the state of packages that projects have. */
import { assertEquals, assertMatch, assertNotEquals } from "@std/assert";
import { IS_SOAK } from "../../_internal/testing/settings.ts";
import { runProject } from "./_test_project.ts";
import { installations, test } from "./_test_reuse.ts";

/** One for each place of the state: a module, a variable and a built-in. The other tests have dayjs. */
const QUICK_KINDS = ["zod", "dotenv", "reflect_metadata"];
const PACKAGES = {
  dayjs: 1,
  dotenv: 18,
  "reflect-metadata": 0,
  zod: 4,
  ...IS_SOAK && { "@faker-js/faker": 10, axios: 1, i18next: 27, msw: 2, tsyringe: 4 },
};
/** The cache is in the project, since other projects share its `node_modules`. */
const CONFIG =
  "export default { cacheDir: 'cache', test: { globals: true, testTimeout: 200_000 } };";
/** Without a cache, Vitest begins with the largest files. */
const PADDING = `// ${"-".repeat(1_000)}`;

const CALLS_MSW = `import { http, HttpResponse } from "msw"; import { setupServer } from "msw/node";
  const origin = "http://localhost:" + process.env.FIXED_PORT;
  async function call(path) {
    const server = setupServer(
      http.get(origin + "/login", () => HttpResponse.text("", { headers: { "set-cookie": "user=ada" } })),
      http.get(origin + "/me", ({ cookies }) => HttpResponse.text(cookies.user ?? "")),
    );
    await server.listen({ onUnhandledRequest: "error" });
    try {
      return await (await fetch(origin + path)).text();
    } finally {
      await server.close();
    }
  }`;

/** Each has the imports of two files, the set-up that only one of them has, and a condition that needs it. */
const KINDS = {
  dayjs: [
    'import dayjs from "dayjs"; import utc from "dayjs/plugin/utc.js";',
    "dayjs.extend(utc);",
    "dayjs.utc(0).date() === 1",
  ],
  zod: [
    'import * as z from "zod";',
    'z.config({ customError: () => "Wrong" });',
    'z.string().safeParse(1).error.issues[0].message === "Wrong"',
  ],
  i18next: [
    'import i18next from "i18next";',
    'await i18next.init({ lng: "de", resources: { de: { translation: { yes: "ja" } } } });',
    'i18next.t("yes") === "ja"',
  ],
  axios_defaults: [
    'import axios from "axios";',
    'axios.defaults.baseURL = "http://shop.test";',
    'axios.getUri({ url: "/a" }) === "http://shop.test/a"',
  ],
  axios_interceptor: [
    'import axios from "axios";',
    "axios.interceptors.response.use(({ data }) => data);",
    'await axios.get("/", { adapter: async () => ({ data: 1 }) }) === 1',
  ],
  faker: [
    'import { faker } from "@faker-js/faker/locale/en";',
    'faker.setDefaultRefDate("2000-01-01");',
    "faker.date.past().getFullYear() <= 2000",
  ],
  // It reads the file that a variable has named at its first import.
  dotenv: [
    "",
    'process.env.DOTENV_CONFIG_PATH = "test.env";',
    '(await import("dotenv/config"), process.env.SHOP === "test")',
  ],
  reflect_metadata: [
    "",
    'await import("reflect-metadata");',
    'typeof Reflect.getMetadata === "function"',
  ],
  msw: [CALLS_MSW, 'await call("/login");', 'await call("/me") === "ada"'],
  tsyringe: [
    'import "reflect-metadata"; import { container } from "tsyringe";',
    'container.register("mailer", { useValue: { send: () => true } });',
    'container.resolve("mailer").send()',
  ],
};

/** Returns the files of a kind: some that pass, and a smaller one that lacks the set-up. */
function filesOf(kind, passingCount) {
  const [head, setUp, condition] = KINDS[kind];
  const textOf = (first) =>
    `${head}\ntest("works", async () => { ${first} expect(${condition}).toBe(true); });`;
  const passing = Array.from({ length: passingCount }, (_, index) => [
    `${kind}_${index}.test.mjs`,
    `${textOf(setUp)}\n${PADDING}`,
  ]);
  return { ...Object.fromEntries(passing), [`${kind}_bug.test.mjs`]: textOf("") };
}

async function check(packages, workers, files, script = "vitest run") {
  const { code, output, texts } = await runProject({
    options: `--parallel=${workers} --reuse-workers=check redis`,
    script,
    files: { "vitest.config.mjs": CONFIG, ...files },
    modules: await installations.modulesFor({ ...packages, ...PACKAGES }),
    reads: ["caches", "results.json"],
  });
  const named = output.match(/\w+(?=_bug.test.mjs > works fails in a new process, but passes)/g);
  return { code, output, texts, named };
}

test("the check names each kind of package whose state hides a failure", [4], async (packages) => {
  const kinds = IS_SOAK ? Object.keys(KINDS) : QUICK_KINDS;
  const files = Object.assign({}, ...kinds.map((kind) => filesOf(kind, 1)));
  const { code, output, named } = await check(packages, 1, { ...files, "test.env": "SHOP=test" });
  assertEquals([code, named?.toSorted()], [1, kinds.toSorted()], output);
});

test(
  "the check leaves the project's cache alone, and overrides its order",
  [4],
  async (packages) => {
    const list = "find cache -name results.json -exec cat {} + >>caches; echo >>caches";
    // A run outside the check fills the cache, which then has the failed file first.
    const fill =
      `[ -e caches ] || { env -i PATH="\${PATH#*:}" vitest run >/dev/null 2>&1 || ${list}; }`;
    const report = "--reporter=default --reporter=json --outputFile=results.json";
    const script = `${fill}; vitest run ${report} || code=1; ${list}; exit \${code:-0}`;
    const { code, output, texts, named } = await check(packages, 2, filesOf("dayjs", 3), script);

    assertEquals([code, named], [1, ["dayjs"]], output);
    const [before, ...after] = texts["caches"].trimEnd().split("\n");
    assertNotEquals(before, "");
    assertEquals(after, [before, before]);
    assertEquals(JSON.parse(texts["results.json"]).numPassedTests, 4);
  },
);

test("the check runs a failed file last in a project without a cache", [], async (packages) => {
  const files = filesOf("dayjs", 3);
  files["dayjs_bug.test.mjs"] += `\n${PADDING}${PADDING}`;
  const { code, output, named } = await check(packages, 2, files, "vitest run --no-cache");
  assertEquals([code, named], [1, ["dayjs"]], output);
});

test("the check names the failure of a clean checkout with two workers", [], async (packages) => {
  const { code, output, named } = await check(packages, 2, filesOf("dayjs", 3));
  assertEquals([code, named], [1, ["dayjs"]], output);
});

test("the check admits that a failed file has followed a replaced worker", [], async (packages) => {
  const replacing = `import dns from "node:dns";
    test("works", () => dns.setDefaultResultOrder("ipv4first"));`;
  const files = { ...filesOf("dayjs", 1), "dns.test.mjs": replacing };
  const { code, output } = await check(packages, 1, files);
  assertEquals(code, 1, output);
  assertMatch(output, /cannot tell whether reuse hides the failure of dayjs_bug.test.mjs,.*\n$/);
});
