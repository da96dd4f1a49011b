import { parse } from "./parse.ts";

const users = Array.from({ length: 100 }, (_, id) => ({ id, name: `user ${id}`, score: id / 3 }));
const json = JSON.stringify(users, null, 2);
const commented = json.replaceAll("{", "{ // a user");

Deno.bench("`parse()` reads 100 objects of JSON", () => {
  parse(json);
});

Deno.bench("`parse()` reads 100 objects of JSON with comments", () => {
  parse(commented, { dialect: "jsonc" });
});
