// @ts-nocheck: tests need no type annotations
import { assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { main } from "./cli.ts";

const TEAS =
  `{"id": 1, "title": "Sencha", "origin": "Japan", "price": 9, "notes": "Steamed green leaves"}
{"id": "2", "title": "Assam", "origin": "India", "price": 4, "notes": "Malty black leaves"}
{"title": "Matcha", "origin": "Japan", "price": 20, "notes": "Green powder"}
`;

async function workspace() {
  const folder = await Deno.makeTempDir();
  const run = async (...args: string[]) => {
    const out: string[] = [];
    const errors: string[] = [];
    const context = {
      print: (line: string) => void out.push(line),
      error: (line: string) => void errors.push(line),
    };
    const code = await main([...args, "--index", `${folder}/index`], {
      ...context,
      signal: new AbortController().signal,
    });
    return {
      code,
      out: out.join("\n").replaceAll(folder, ""),
      error: errors.join("\n").replaceAll(folder, ""),
    };
  };
  const index = async (content: string | Uint8Array, ...args: string[]) => {
    await Deno.writeFile(
      `${folder}/a b.jsonl`,
      typeof content === "string" ? new TextEncoder().encode(content) : content,
    );
    return await run("index", `${folder}/a b.jsonl`, ...args);
  };
  return {
    folder,
    run,
    index,
    [Symbol.asyncDispose]: () => Deno.remove(folder, { recursive: true }),
  };
}

ifAllowed.test("index, search and inspect work on one folder", async () => {
  await using space = await workspace();
  const { run, index } = space;
  assertEquals(await index(TEAS, "--analyzer", "english"), {
    code: 0,
    out: "Indexed 3 documents in /index",
    error: "",
  });
  assertMatch(
    (await run("search", "steaming -black", "--facet", "origin")).out,
    /^1 {2}\([\d.]+\) {2}Sencha\n {4}notes: \[Steamed\] green leaves\norigin: Japan \(1\)\n1 document found$/,
  );
  const { hits } = JSON.parse((await run("search", "*", "--sort", "-price", "--json")).out);
  assertEquals(hits.map((hit: { document: { price: number } }) => hit.document.price), [20, 9, 4]);
  assertEquals(
    (await run("search", "grean powder")).out,
    '0 documents found. Did you mean "green powder"?',
  );
  assertStringIncludes((await run("search", "assam", "--explain")).out, "idf");
  assertMatch((await run("inspect")).out, /^3 documents, 0 deleted.*\nnotes +text +6 /s);
  assertEquals(
    (await run("inspect", "origin.keyword", "--limit", "1")).out,
    "term   documents\nJapan          2",
  );
  assertEquals((await run("search", "tea", "--sort", "cost")).code, 2);
});

ifAllowed.test("index reads a file as people save it, and names the lines that it refuses", async () => {
  await using space = await workspace();
  const text =
    `\ufeff{"id":1,"n":1,"a":"é"}\r\n\r\n[{}]\r\n{"id":2,"n":"x"}\r\n{"id":1e30}\r\n{"id":\r{"id":3}`;
  const utf16 = new Uint8Array(Uint16Array.from(text, (unit) => unit.charCodeAt(0)).buffer);
  const { code, out, error } = await space.index(text);
  assertEquals([code, out], [1, "Indexed 2 documents in /index; 4 lines refused"]);
  assertEquals(error.match(/(?<=jsonl:)\d+/g)?.sort(), ["3", "4", "5", "6"]);
  assertStringIncludes((await space.index(utf16)).error, "jsonl: it is not UTF-8");
  assertStringIncludes((await space.index('[\n{"id":4}\n]')).error, "holds an array");
  assertStringIncludes((await space.run("search", "é")).out, "1 document found");
  assertStringIncludes((await space.index(Uint8Array.of(0x22, 0xe9, 0x22))).error, "not UTF-8");
});

ifAllowed.test("a command on a folder without an index fails, and makes none", async () => {
  await using space = await workspace();
  for (const args of [["search", "a"], ["inspect"], ["check"]]) {
    const { code, error } = await space.run(...args);
    assertEquals([code, error.includes("holds no search index")], [1, true]);
  }
  assertEquals((await space.run("index", `${space.folder}/absent`)).code, 1);
  assertEquals([...Deno.readDirSync(space.folder)], []);
});

ifAllowed.test("check names a damaged segment, and repairs it", async () => {
  await using space = await workspace();
  await space.index(TEAS);
  assertEquals((await space.run("check")).out, "No damage in 3 documents and 1 segment");
  const { name } = [...Deno.readDirSync(`${space.folder}/index`)].find(({ name }) =>
    name.endsWith(".seg")
  )!;
  const bytes = await Deno.readFile(`${space.folder}/index/${name}`);
  bytes[bytes.length >> 1]! ^= 1;
  await Deno.writeFile(`${space.folder}/index/${name}`, bytes);
  const { code, error } = await space.run("check");
  assertEquals([code, error.includes(name)], [1, true]);
  assertEquals((await space.run("check", "--repair")).code, 0);
  assertEquals((await space.run("check")).code, 0);
});

ifAllowed.test("serve serves the indexes in its folder, behind the password", async () => {
  await using space = await workspace();
  await space.index(TEAS);
  await Deno.remove(`${space.folder}/a b.jsonl`);
  await Deno.writeTextFile(`${space.folder}/.password`, "\ufeffsecret\r\n");
  const stop = new AbortController();
  const { promise: listening, resolve, reject } = Promise.withResolvers<string>();
  const args = [
    "serve",
    "--port",
    "0",
    "--data",
    space.folder,
    "--password-file",
    `${space.folder}/.password`,
  ];
  const finished = main(args, { print: resolve, error: reject, signal: stop.signal });
  const url = `${/http:[^,]+/.exec(await listening)![0]}/index/_count?q=green`;
  const ask = async (headers = {}) => await (await fetch(url, { headers })).json();
  assertEquals([(await ask()).status, (await ask({ authorization: "Bearer secret" })).count], [
    401,
    2,
  ]);
  stop.abort();
  assertEquals(await finished, 0);
});

ifAllowed.test("index and search keep the digits of numbers", async () => {
  await using space = await workspace();
  const lines = ["1234567890123456789", "1234567890123456788"].map((id) =>
    `{"id":${id},"price":10.0}`
  );
  assertEquals((await space.index(lines.join("\n"))).code, 0);
  const { out } = await space.run("search", "id:1234567890123456788", "--json");
  assertEquals(JSON.parse(out).hits.map(({ id }) => id), ["1234567890123456788"]);
  assertStringIncludes(out, lines[1]);
});

ifAllowed.test("the commands take a schema, fields and an id's name, and refuse what lacks its partner", async () => {
  await using space = await workspace();
  const { folder, run, index } = space;
  await Deno.writeTextFile(`${folder}/schema.json`, '{"fields":{"code":"keyword"}}');
  const lines = `{"code":"a","title":"green","notes":"tea"}\n{"code":[1]}\n${"{}\n".repeat(21)}`;
  const indexed = await index(lines, "--id", "code", "--schema", `${folder}/schema.json`);
  assertEquals([indexed.out, indexed.error.split("\n").length], [
    "Indexed 1 document in /index; 22 lines refused",
    20,
  ]);
  const found = async (...args: string[]) =>
    (await run("search", ...args)).out.replace(/\(.*?\)/, "");
  assertEquals(await found("green", "--field", "notes"), "0 documents found");
  assertEquals(
    await found("tea", "--field", "notes", "--sort", "_id"),
    "a    green\n    notes: [tea]\n1 document found",
  );
  assertEquals(await found("*"), `a    green\n    ${lines.split("\n")[0]}\n1 document found`);
  const cases: [args: string[], code: number, message: string][] = [
    [["index"], 2, "A file is missing"],
    [["index", folder], 1, "it is a folder"],
    [["search", " "], 2, "are missing"],
    [["inspect", "cod"], 2, 'Did you mean "code"?'],
    [["inspect", "--limit", "1"], 2, "need a field"],
    [["check", "--data", folder], 2, "do not go together"],
  ];
  for (const [args, code, message] of cases) {
    const result = await run(...args);
    assertEquals([result.code, result.error.includes(message)], [code, true], result.error);
  }
});
