import { assertEquals, assertStringIncludes } from "@std/assert";
import { Chromium, findChromium } from "../../../_internal/testing/browser.ts";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { signedHeaders } from "../../../servers/s3/internal.ts";
import { find, MARKUP, User } from "../../console/_test_user.ts";
import { Stack } from "../../stack/stack.ts";
import { webConsole } from "../console/service.ts";
import { s3Service } from "./service.ts";

const executable = findChromium();

const HTML = '<h1>Stored</h1><script>document.querySelector("h1").textContent = "Ran"</script>';
const SVG = `<svg xmlns="http://www.w3.org/2000/svg" width="40" height="30">
  <script>top.hasRun = true</script></svg>`;
const CREDENTIALS = { accessKey: "ada", secretKey: "open sesame" };

ifAllowed.test("the S3 page works in a browser (needs Chromium)", {
  ignore: executable === undefined,
}, async (t) => {
  await using cleanup = new AsyncDisposableStack();
  const s3 = s3Service({ port: 0, buckets: ["site"], ...CREDENTIALS });
  const services = [s3, webConsole({ port: 0 })];
  await cleanup.use(new Stack(services, { dataDir: cleanup.use(temporaryFolder()).path })).start();
  const base = `${services[1]!.endpoints[0]!.url}s3`;
  const page = await cleanup.use(await Chromium.launch(executable!)).open(base, 1440, 900);
  const user = new User(page);
  const put = async (key: string, body: string, fields = {}) => {
    const url = new URL(`/site/${key}`, s3.endpoints[0]!.url);
    const headers = signedHeaders(CREDENTIALS, "PUT", url, fields);
    assertEquals(await (await fetch(url, { method: "PUT", headers, body })).text(), "");
  };
  const showDetails = (key: string) =>
    page.navigate(`${base}/details?${new URLSearchParams({ bucket: "site", key })}`);

  await t.step("an upload is downloaded and shown, and its HTML does not run", async () => {
    await page.navigate(`${base}?bucket=site&prefix=a%2F..%2F`);
    await user.sees("#login", /^Access key ada$/);
    await page.evaluate(`{
      const chosen = new DataTransfer();
      chosen.items.add(new File([${JSON.stringify(HTML)}], "<b>ä +%.html", { type: "text/html" }));
      ${find("#upload")}.files = chosen.files;
    }`);
    await user.follows("#upload + button");
    await user.sees(".file", /^<b>ä \+%.html$/);

    const download = await fetch(await page.evaluate(`${find("td a.button")}.href`));
    assertEquals(await download.text(), HTML);
    assertStringIncludes(download.headers.get("content-disposition")!, "attachment");

    await user.follows(".file a");
    assertEquals(await page.evaluate(`${find("#preview pre")}.textContent`), HTML);
    await user.follows("#open");
    await user.sees("h1", /Stored/);
    assertEquals(await page.evaluate("window.origin"), "null");
  });

  await t.step("a signed link serves an odd key, for the chosen time", async () => {
    await showDetails("a/../<b>ä +%.html");
    await user.follows("#share button", { "[name=seconds]": "86400" });
    const link: string = await page.evaluate(`${find("#share code")}.textContent`);
    assertEquals(await (await fetch(link)).text(), HTML);
    const extended = await fetch(link.replace("Expires=86400", "Expires=86401"));
    assertStringIncludes(await extended.text(), "SignatureDoesNotMatch");
    await user.findsItTidy();

    await user.follows("[name=delete]");
    await user.sees(".empty", /No objects here/);
  });

  await t.step("a folder is created once, and deleted while it is empty", async () => {
    await page.navigate(`${base}?bucket=site`);
    await user.follows("#folder + button", { "#folder": MARKUP });
    for (const [name, problem] of [[MARKUP, /already exists/], ["../a", /not a valid/]] as const) {
      await user.follows("#folder + button", { "#folder": name });
      await user.sees("#problem", problem);
    }
    await user.follows(".file a");
    await user.sees(".empty", /No objects here/);
    await user.follows(".crumbs [href*=site]");
    await user.follows("[name=delete]");
    await user.sees(".empty", /No objects here/);
  });

  await t.step("a bad or taken name of a bucket is refused above the list", async () => {
    await page.navigate(base);
    for (const [name, problem] of [["Bad Name", /name|valid/i], ["site", /exists/]] as const) {
      await user.follows("#create + button", { "#create": name });
      await user.sees("#problem", problem);
      await user.sees("#entries .file", /^site$/);
    }
  });

  await t.step("an uploaded text in UTF-8 opens as it was written", async () => {
    await page.navigate(`${base}?bucket=site`);
    await page.evaluate(`{
      const chosen = new DataTransfer();
      chosen.items.add(new File(["Grüße"], "a.txt", { type: "text/plain" }));
      ${find("#upload")}.files = chosen.files;
    }`);
    await user.follows("#upload + button");
    await user.sees(".done", /^Uploaded a\.txt\.$/);
    await showDetails("a.txt");
    await user.sees("#metadata", /text\/plain; charset=utf-8/);
    await user.follows("#open");
    await user.sees("body", /^Grüße$/);
    await showDetails("a.txt");
    await user.follows("[name=delete]");
  });

  await t.step("buckets and folders have sizes, and a search lasts over its pages", async () => {
    await Promise.all(Array.from({ length: 201 }, (_, i) => put(`logs/day-${100 + i}`, "abc")));
    await put("logs/other", "abcd");
    await page.navigate(base);
    await user.sees("#entries tbody tr", /^site202607 B/);
    await user.follows(".file a");
    await user.sees("#entries tbody tr", /^logs\/202607 B\s*$/);

    await user.follows("#search button", { "[name=search]": "logs/day" });
    await user.follows("#next");
    await user.sees("#entries tbody", /^\s*logs\/day-300[^]*Delete logs\/day-300\s*$/);
    await user.follows("#search button", { "[name=search]": MARKUP });
    await user.sees(".empty", /starts with “<b id=markup>”/);
  });

  await t.step("an object has its metadata, and a preview that is inert and bounded", async () => {
    await put("logo", SVG, {
      "content-type": "image/svg+xml",
      "x-amz-meta-author": MARKUP,
      "x-amz-tagging": "team=design",
    });
    await showDetails("logo");
    await user.sees("#metadata", /image\/svg\+xmlMetadataauthor<b id=markup>Tagsteamdesign$/);
    assertEquals(await page.evaluate(`${find("#preview img")}.naturalWidth`), 40);
    assertEquals(await page.evaluate("window.hasRun"), undefined);
    await user.follows("#open");
    assertEquals(await page.evaluate("[window.origin, 'hasRun' in window]"), ["null", false]);

    for (
      const [body, shown] of [
        ["€".repeat(100_000), /Delete€{21845}The first 64 KiB of 293 KiB/],
        ["\0\x01", /no preview/],
        ["", /is empty/],
      ] as const
    ) {
      await put("file", body, { "content-type": "application/octet-stream" });
      await showDetails("file");
      await user.sees("#preview", shown);
    }
    await showDetails("gone");
    await user.sees("#problem", /no such object/);
  });
});
