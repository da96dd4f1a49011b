// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { readQuery } from "./_query.ts";

Deno.test("`readQuery()` gives the fields that `URL` gives", () => {
  const endings = [
    ...["", "?", "?a", "?a=", "?=1", "?a=1&&b=2&", "?a=b=c", "?a[]=1,2&a[]=x:y.z~-"],
    ...["?a=1+2", "?a=%C3%A9", "?a=é", "??a=1", "?a=1?b=2", "?a=1#b=2", "#?a=1"],
  ];
  for (const ending of endings) {
    const url = `http://localhost/${ending}`;
    assertEquals(readQuery(url, () => true), [...new URL(url).searchParams], ending);
  }
});
