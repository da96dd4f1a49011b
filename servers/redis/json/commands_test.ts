// @ts-nocheck: tests need no type annotations
import { assert, assertEquals, assertMatch } from "@std/assert";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { message, Wire } from "../_test_wire.ts";
import { utf8 } from "../data/values.ts";
import { startNode } from "../replication/_test_nodes.ts";
import { RespErrorReply } from "../resp.ts";

/** A request, whose words hold no spaces unless it is an array, and its reply. An error begins with "-". */
type Step = [request: string | string[], reply: unknown];

const STACK = "loadmodule /opt/redis-stack/lib/rejson.so";

async function play(steps: Step[], config = "loadmodule rejson.so"): Promise<void> {
  await using server = await startNode({}, { config });
  using wire = await Wire.to(server);
  for (const [request, expected] of steps) {
    const words = typeof request === "string" ? request.split(" ") : request;
    const reply = await wire.call(...words);
    if (words[0] === "HELLO") continue;
    const actual = reply instanceof RespErrorReply ? `-${reply.message}` : reply;
    assertEquals(actual, expected, words.join(" "));
  }
}

ifAllowed.test("`JSON.SET` keeps the kinds of numbers, the order of members and all text", () =>
  play([
    ['JSON.SET k $ {"b":1.0,"2":1,"1":1E2,"__proto__":9007199254740993,"z":-0,"s":1e-7}', "OK"],
    ["JSON.GET k", '{"b":1.0,"2":1,"1":100.0,"__proto__":9007199254740993,"z":-0.0,"s":1e-7}'],
    ["JSON.TYPE k $.*", ["number", "integer", "number", "integer", "number", "number"]],
    ["JSON.DEL k $.2", 1],
    ["JSON.SET k .n null", "OK"],
    ["JSON.OBJKEYS k", ["b", "s", "1", "__proto__", "z", "n"]],
    ["JSON.SET k $ [18446744073709551615,18446744073709551616,1e16,0.00001]", "OK"],
    ["JSON.GET k", "[18446744073709551615,1.8446744073709552e19,1e16,0.00001]"],
    ['JSON.SET k $ "\\u00e9\\ud83d\\ude00\\n\\/"', "OK"],
    ["JSON.GET k", utf8('"é😀\\n/"')],
    ["JSON.STRLEN k", 8],
  ]));

ifAllowed.test("`JSON.SET` refuses malformed JSON with its line and column", () =>
  play([
    ["JSON.SET k $ nope", "-expected ident at line 1 column 2"],
    ["JSON.SET k $ [1,\n]", "-trailing comma at line 2 column 1"],
    ["JSON.SET k $ {a:1}", "-key must be a string at line 1 column 2"],
    ['JSON.SET k $ {"a":1', "-EOF while parsing an object at line 1 column 6"],
    ["JSON.SET k $ 01", "-invalid number at line 1 column 2"],
    ["JSON.SET k $ 1e999", "-number out of range at line 1 column 5"],
    ["JSON.SET k $ 1x", "-trailing characters at line 1 column 2"],
    ['JSON.SET k $ "\xff"', "-Couldn't parse as UTF-8 string"],
    [`JSON.SET k $ ${"[".repeat(100_000)}`, "-recursion limit exceeded at line 1 column 128"],
    ["EXISTS k", 0],
  ]));

ifAllowed.test("`JSON.SET`, `JSON.MSET` and `JSON.MERGE` add members only where an object is", () =>
  play([
    ["JSON.SET k $.a 1", "-ERR new objects must be created at the root"],
    ["JSON.SET k $ {} XX", null],
    ['JSON.SET k $ {"a":{"a":1},"l":[0]} NX', "OK"],
    ["EXPIRE k 1000", 1],
    ["JSON.SET k $.a 2 NX", null],
    ["JSON.SET k $.x.y 2", null],
    ["JSON.SET k $.l[1] 2", "-ERR array index out of range"],
    ["JSON.SET k $..x 2", "-Err wrong static path"],
    ["JSON.SET k $..a {}", "OK"],
    ["JSON.MSET k $.a.b 1 other $.a 1", "-ERR new objects must be created at the root"],
    ["JSON.MSET k $.a.c 2 other $ 3", "OK"],
    ['JSON.MERGE k $ {"l":null,"a":{"d":{"e":null}}}', "OK"],
    ["SET text x", "OK"],
    ["JSON.MGET k other text none $", ['[{"a":{"c":2,"d":{}}}]', "[3]", null, null]],
    ["JSON.SET k . 1", "OK"],
    ["PERSIST k", 1],
    ["JSON.GET text", "-Existing key has wrong Redis type"],
    ["GET k", "-WRONGTYPE Operation against a key holding the wrong kind of value"],
  ]));

ifAllowed.test("`JSON.GET` takes RedisJSON's JSONPath, legacy paths and a layout", () =>
  play([
    ['JSON.SET k $ {"a-b":[{"n":1,"t":["x","Yz"]},{"n":2.5,"t":[]}],"max":2}', "OK"],
    ["JSON.GET k $.a-b[?(@.n<$.max)].n", "[1]"],
    ["JSON.GET k $.a-b[?(@.n==1.0||@.n>=2.5)].n", "[1,2.5]"],
    ['JSON.GET k $.a-b[?(@.t[*]=="Yz")].n', "[1]"],
    ['JSON.GET k $..t[?(@=~"(?i)^y")]', '["Yz"]'],
    ["JSON.GET k $.a-b[?(@.none==@.other)]", "[]"],
    ["JSON.GET k $.['a-b'][-9].n", "[1]"],
    ['JSON.GET k ["a-b"][1].n', "2.5"],
    ["JSON.GET k .max ..n", '{".max":2,"..n":1}'],
    ["JSON.GET k .max $..n", '{".max":[2],"$..n":[1,2.5]}'],
    ["JSON.GET k .none", "-ERR Path does not exist"],
    ["JSON.GET k INDENT > NEWLINE | SPACE _ a-b[1]", '{|>"n":_2.5,|>"t":_[]|}'],
    ["JSON.RESP k a-b[1]", ["{", "n", "2.5", "t", ["["]]],
    ["JSON.GET none", null],
  ]));

ifAllowed.test("`JSON.*` commands change the values of their type, and give null for others", () =>
  play([
    ['JSON.SET k $ {"i":1,"f":1.5,"s":"a","b":true,"l":[1,[2]]}', "OK"],
    ["JSON.NUMINCRBY k $.* 2", "[3,3.5,null,null,null]"],
    ["JSON.NUMMULTBY k .f 2", "7.0"],
    ["JSON.NUMPOWBY k .i 3", "27"],
    ["JSON.NUMMULTBY k $['f','i'] 1e307", "-result is not a number"],
    ["JSON.GET k $['f','i']", "[7.0,27]"],
    ["JSON.TOGGLE k $.*", [null, null, null, 0, null]],
    ["JSON.TOGGLE k .s", "-ERR Path does not exist or not a bool"],
    ['JSON.STRAPPEND k .s "bc"', 3],
    ["JSON.ARRAPPEND k $.l 3 4.0", [4]],
    ["JSON.ARRINSERT k $..* 2 0", "-ERR index out of bounds"],
    ["JSON.ARRINSERT k .l -1 null", 5],
    ["JSON.ARRINDEX k .l 4", -1],
    ["JSON.ARRINDEX k $.l [2]", [1]],
    ["JSON.ARRPOP k $.l -2", ["null"]],
    ["JSON.ARRTRIM k .l 1 -2", 2],
    ["JSON.ARRLEN k $..*", [null, null, null, null, 2, 1, null, null]],
    ["JSON.CLEAR k $.*", 3],
    ["JSON.GET k", '{"i":0,"f":0,"s":"abc","b":false,"l":[]}'],
    ["JSON.OBJLEN k", 5],
    ["JSON.FORGET k $.*", 5],
    ["EXISTS k", 0],
    ["JSON.ARRPOP k", "-ERR could not perform this operation on a key that doesn't exist"],
  ]));

ifAllowed.test("`JSON.*` commands of Redis Stack keep an empty document, and name paths in errors", () =>
  play([
    ['JSON.SET k $ {"a":1}', "OK"],
    ["JSON.GET k .b", "-ERR Path '$.b' does not exist"],
    ["JSON.STRLEN k a", "-WRONGTYPE wrong type of path value - expected string but found integer"],
    ["JSON.DEL k $.a", 1],
    ["JSON.GET k", "{}"],
    ["MODULE LIST", [["name", "ReJSON", "ver", 20_809, "path", "rejson.so", "args", []]]],
  ], STACK));

ifAllowed.test("`JSON.*` commands have replies of their own in RESP3", () =>
  play([
    ["HELLO 3", undefined],
    ['JSON.SET k $ {"n":1,"l":[true,1.5,"s"]}', "OK"],
    ["JSON.NUMINCRBY k .n 0.5", [1.5]],
    ["JSON.TYPE k $.n", [["number"]]],
    ["JSON.GET k $.n", "[1.5]"],
    ["JSON.GET k FORMAT EXPAND $.l", [[[true, 1.5, "s"]]]],
    ["JSON.ARRPOP k FORMAT EXPAND1 $.l", ['"s"']],
  ]));

ifAllowed.test("JSON keys work with generic commands, transactions, scripts and ACLs", () =>
  play([
    ['JSON.SET k $ {"n":1}', "OK"],
    ["TYPE k", "ReJSON-RL"],
    ["SCAN 0 TYPE ReJSON-RL", ["0", ["k"]]],
    ["COPY k copy", 1],
    ["RENAME copy moved", "OK"],
    ["MULTI", "OK"],
    ["JSON.NUMINCRBY k n 1", "QUEUED"],
    ["JSON.GET moved n", "QUEUED"],
    ["EXEC", ["2", "1"]],
    ["EVAL return(redis.call('JSON.OBJKEYS',KEYS[1],'$')) 1 k", [["n"]]],
    ["COMMAND GETKEYS JSON.MSET a $ 1 b $ 2", ["a", "b"]],
    ["ACL SETUSER u on nopass ~k +@json -@write", "OK"],
    ["AUTH u any", "OK"],
    ["JSON.GET k", '{"n":2}'],
    ["JSON.MGET k moved $", "-NOPERM No permissions to access a key"],
    ["JSON.DEL k", "-NOPERM User u has no permissions to run the 'json.del' command"],
  ]));

ifAllowed.test("JSON is off by default, and with it the other modules are refused by name", async () => {
  await play([
    ["JSON.GET k", "-ERR unknown command 'JSON.GET', with args beginning with: 'k' "],
    ["FT._LIST", "-ERR unknown command 'FT._LIST', with args beginning with: "],
    ["MODULE LIST", []],
    ["ACL CAT json", "-ERR Unknown category 'json'"],
  ], "");
  await using server = await startNode({}, { json: true });
  using wire = await Wire.to(server);
  for (const name of ["FT.SEARCH", "TS.ADD", "BF.ADD", "VADD"]) {
    assertMatch(message(await wire.call(name, "k")), /(?:is|are) not supported/);
  }
});

ifAllowed.test("`JSON.*` commands send keyspace events and keep count of memory", async () => {
  await using server = await startNode({ "notify-keyspace-events": "Kd" }, { json: true });
  using wire = await Wire.to(server);
  using listener = await Wire.to(server);
  await listener.call("SUBSCRIBE", "__keyspace@0__:k");
  const changes = [
    ["json.set", "$", '{"a":[[1],[2]],"o":{"x":"y"}}'],
    ["json.arrappend", "$..*", '{"some":"text"}'],
    ["json.merge", "$.o", '{"x":null,"z":[1,2,3]}'],
    ["json.strappend", "$..some", '"more"'],
    ["json.arrtrim", "$.a", "1", "1"],
    ["json.del", "$.o.z[0,2]"],
    ["json.clear", "$.a"],
  ];
  for (const [name, ...args] of changes) {
    await wire.call(name!, "k", ...args);
    assertEquals(await listener.read(), ["message", "__keyspace@0__:k", name]);

    await wire.call("JSON.SET", "f", "$", String(await wire.call("JSON.GET", "k")));
    const bytes = await wire.call("MEMORY", "USAGE", "k");
    assertEquals(bytes, await wire.call("MEMORY", "USAGE", "f"), name);
    assert(Number(bytes) > Number(await wire.call("JSON.DEBUG", "MEMORY", "k")));
  }
});
