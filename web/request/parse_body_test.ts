// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { parseBody } from "./parse_body.ts";

Deno.test("`parseBody()` keeps every file of one name", async () => {
  const body = new FormData();
  for (const name of ["1.pdf", "2.pdf"]) body.append("files", new File(["a"], name));
  for (const value of ["false", "true"]) body.append("box", value);
  body.append("photo", new File(["a"], "ada.png"));
  body.append("photo", new File([], ""));

  const request = new Request("http://localhost/", { method: "POST", body });
  const { files, box, photo } = await parseBody(request, {});
  assertEquals(files.map(({ name }) => name), ["1.pdf", "2.pdf"]);
  assertEquals([box, photo.name], ["true", "ada.png"]);
});
