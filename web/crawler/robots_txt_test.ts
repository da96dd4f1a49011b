import { assertEquals } from "@std/assert";
import { RobotsTxt } from "./robots_txt.ts";

Deno.test("`RobotsTxt.allows()` follows the longest pattern, and `Allow` on a tie", () => {
  const rules = [
    "/shop",
    "/*.pdf$",
    "/a$b",
    "/tie",
    "/tée # comment",
    "/r",
    `/${"*z".repeat(50)}!`,
  ];
  const robots = new RobotsTxt(
    `User-agent: bot/2\nUser-agent: other\n${rules.map((rule) => `Disallow: ${rule}\r`).join("")}` +
      "User-agent: *\nDisallow: /\nUser-agent: BOT\nAllow: /shop/open\nAllow: /tie",
    "Bot",
  );
  const allowed = ["/shop/open", "/x.pdf?1", "/a", "/tie", "/robots.txt", `/${"z".repeat(2_000)}`];
  const refused = ["/shops", "/x/y.pdf", "/a$bc", "/t%C3%A9e"];
  assertEquals([...allowed, ...refused].filter((path) => robots.allows(path)), allowed);
});
