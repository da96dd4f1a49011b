import { assertEquals } from "@std/assert";
import { ManualClock } from "../../_internal/manual_clock.ts";
import { DAY_MS } from "./_lifecycle.ts";
import { TestS3, textsIn } from "./_test_client.ts";

const NOON_MS = Date.UTC(2030, 0, 1, 12);
const ONE_DAY = "<Expiration><Days>1</Days></Expiration>";

function setRule(s3: TestS3, rule: string, status = "Enabled"): Promise<string | number> {
  const element = `<Rule><ID>a b</ID><Status>${status}</Status>${rule}</Rule>`;
  return s3.outcome(
    "PUT /box?lifecycle",
    `<LifecycleConfiguration>${element}</LifecycleConfiguration>`,
  );
}

async function listed(s3: TestS3, query = "", name = "Key"): Promise<string[]> {
  return textsIn(await s3.send(`GET /box${query}`), name);
}

Deno.test("objects expire at the midnight that `x-amz-expiration` names", async () => {
  const clock = new ManualClock(NOON_MS);
  await using s3 = await TestS3.open({ clock });
  await setRule(s3, `<Filter><Prefix>tmp/</Prefix></Filter>${ONE_DAY}`);
  for (let index = 0; index < 300; index++) await s3.send(`PUT /box/tmp/${index}`, "x");
  await s3.send("PUT /box/kept", "x");

  await clock.advance(1.5 * DAY_MS - 1);
  assertEquals(
    (await s3.send("GET /box/tmp/0")).headers.get("x-amz-expiration"),
    'expiry-date="Thu, 03 Jan 2030 00:00:00 GMT", rule-id="a%20b"',
  );
  await clock.advance(1);
  assertEquals(await Promise.all([listed(s3), s3.read("/box/tmp/99")]), [["kept"], "NoSuchKey"]);
});

Deno.test("a rule deletes only what matches all of its filter, and only while it is enabled", async () => {
  const clock = new ManualClock(NOON_MS);
  await using s3 = await TestS3.open({ clock });
  const conditions =
    "<Tag><Key>a</Key><Value>1</Value></Tag><ObjectSizeGreaterThan>1</ObjectSizeGreaterThan>";
  await setRule(s3, ONE_DAY, "Disabled");
  await s3.send("PUT /box/match", "xx", { "x-amz-tagging": "a=1" });
  await s3.send("PUT /box/other", "xx", { "x-amz-tagging": "a=2" });
  await s3.send("PUT /box/small", "x", { "x-amz-tagging": "a=1" });
  await clock.advance(2 * DAY_MS);

  assertEquals(await setRule(s3, `<Filter><Prefx>a</Prefx></Filter>${ONE_DAY}`), "MalformedXML");
  assertEquals(await setRule(s3, `<Filter>tmp/</Filter>${ONE_DAY}`), "MalformedXML");
  assertEquals(await setRule(s3, `<Filter>${conditions}</Filter>${ONE_DAY}`), "MalformedXML");
  assertEquals(await setRule(s3, "<Transition><Days>1</Days></Transition>"), "NotImplemented");
  await setRule(s3, `<Filter><And>${conditions}</And></Filter>${ONE_DAY}`);
  assertEquals(await listed(s3), ["other", "small"]);
});

Deno.test("older versions, delete markers and uploads expire", async () => {
  const clock = new ManualClock(NOON_MS);
  await using s3 = await TestS3.open({ clock });
  const noncurrent = (more = "") =>
    `<NoncurrentVersionExpiration><NoncurrentDays>1</NoncurrentDays>${more}</NoncurrentVersionExpiration>`;
  await s3.store.updateBucket("box", { versioning: "Enabled" });
  for (const text of ["1", "22", "333"]) await s3.send("PUT /box/a", text);
  await s3.send("POST /box/b?uploads");

  await setRule(s3, noncurrent("<NewerNoncurrentVersions>1</NewerNoncurrentVersions>"));
  await clock.advance(2 * DAY_MS);
  assertEquals(await listed(s3, "?versions", "Size"), ["3", "2"]);

  await setRule(s3, ONE_DAY + noncurrent());
  assertEquals([await listed(s3), await listed(s3, "?versions", "Size")], [[], ["3"]]);
  await clock.advance(2 * DAY_MS);
  assertEquals([await listed(s3, "?versions"), await listed(s3, "?uploads")], [[], ["b"]]);

  await setRule(
    s3,
    "<AbortIncompleteMultipartUpload><DaysAfterInitiation>3</DaysAfterInitiation></AbortIncompleteMultipartUpload>",
  );
  assertEquals(await listed(s3, "?uploads"), []);
});

Deno.test("as LocalStack, a rule deletes nothing", async () => {
  const clock = new ManualClock(NOON_MS);
  await using s3 = await TestS3.open({ clock, flavor: "localstack" });
  assertEquals(await setRule(s3, ONE_DAY), 200);
  await s3.send("PUT /box/a", "x");
  await clock.advance(9 * DAY_MS);
  assertEquals(await listed(s3), ["a"]);
});

Deno.test("a rule without an ID gets one, and an ID has at most 255 characters", async () => {
  await using s3 = await TestS3.open();
  const rest = `<Status>Enabled</Status><Filter><Prefix>a</Prefix></Filter>${ONE_DAY}`;
  const put = (...ids: string[]) => {
    const rules = ids.map((id) => `<Rule>${id}${rest}</Rule>`).join("\n");
    return s3.outcome(
      "PUT /box?lifecycle",
      `<LifecycleConfiguration>${rules}</LifecycleConfiguration>`,
    );
  };
  const longest = "a".repeat(255);
  assertEquals(await put("", "<ID/>", `<ID>${longest}</ID>`), 200);
  assertEquals(await put(`<ID>${longest}a</ID>`), "InvalidArgument");

  const ids = await listed(s3, "?lifecycle", "ID");
  assertEquals(ids.map((id) => id.length), [36, 36, 255]);
  assertEquals(await listed(s3, "?lifecycle", "Prefix"), ["a", "a", "a"]);
  const { headers } = await s3.send("PUT /box/a", "x");
  assertEquals(headers.get("x-amz-expiration")?.split("rule-id=")[1], `"${ids[0]}"`);
});
