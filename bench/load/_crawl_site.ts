/** The site of `web_crawl.ts`: as many pages as its argument says, of 9 KB and 20 links each. Prints its port. */
import { App, serve } from "../../web/mod.ts";

const PAGES = Number(Deno.args[0]);
const TEXT = `<p class="text">${
  "Leaves &amp; water, <b>steeped</b> for three minutes. ".repeat(5)
}</p>\n`;

const app = new App().get("/page/:number", (c) => {
  const number = Number(c.param("number"));
  // Ten links of a menu, and ten that make the site a tree.
  const targets = Array.from({ length: 20 }, (_, i) => i < 10 ? i : (number * 10 + i - 9) % PAGES);
  const links = targets.map((target) => `<li><a href="/page/${target}">Page ${target}</a></li>`);
  return c.html(
    `<!DOCTYPE html><title>Page ${number}</title><ul>${links.join("")}</ul>${TEXT.repeat(28)}`,
  );
});
console.log(serve({ port: 0 }, app).addr.port);
