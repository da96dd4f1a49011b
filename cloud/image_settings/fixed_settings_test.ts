// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { reportUnread } from "./fixed_settings.ts";

Deno.test("`reportUnread()` accepts a limit that holds, notes another one, and refuses a tight one", () => {
  const table = [
    { names: /^size$/, limit: "1kb" },
    { names: /^count$/, limit: "10" },
    { names: /^mode$/, value: /^usual$/ },
    { names: /^plugin$/, note: "it has no plugins" },
    { names: /^secret$/ },
  ];
  const cases = {
    "other=1": "ignored other",
    "size=1024": "ignored size",
    "size=0": "noted size stays at 1kb",
    "count=11": "noted count stays at 10",
    "count=9": "noted count stays at 10",
    "size=100": "refused size=100, which is far below 1kb,",
    "mode=usual": "ignored mode",
    "mode=odd": "refused mode=odd",
    "plugin=a": "noted it has no plugins",
    "secret=pw": "refused secret",
  };
  for (const [setting, expected] of Object.entries(cases)) {
    const said = [];
    const container = {
      ignore: (what) => said.push(`ignored ${what}`),
      notes: { add: (what) => said.push(`noted ${what}`) },
      refuse(what) {
        throw new Error(`refused ${what}`);
      },
    };
    try {
      reportUnread(container, table, setting.split("="));
    } catch ({ message }) {
      said.push(message);
    }
    assertEquals(said, [expected]);
  }
});
