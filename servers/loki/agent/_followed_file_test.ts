import { assertEquals } from "@std/assert";
import { Buffer } from "node:buffer";
import * as fs from "node:fs";
import { gzipSync } from "node:zlib";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { type GzipContent, openContent, statusOf } from "./_content.ts";
import { FollowedFile, type Position } from "./_followed_file.ts";
import { END_BYTES, SharedEnd } from "./_shared_end.ts";

const LONG = "0123456789abcdef".repeat(40);

/** A file with some bytes, and a generation that has found it. */
function setUp(bytes: string | Buffer, given: Partial<Position> = {}) {
  const folder = temporaryFolder(), path = `${folder.path}/app.log`;
  const flags = { isCompressed: false, isCopy: false, wasReplaced: false, isSkipped: false };
  const texts = { place: "", inode: "", head: "", tail: "", finished: "" };
  const position = { id: 1, path, family: path, offset: 0, ...flags, ...texts, ...given };
  const file = new FollowedFile(position), { isCompressed } = position;
  fs.writeFileSync(path, bytes);
  const kind = { isRotated: false, isRequested: true, isCompressed };
  file.attach({ place: path, path, family: path, status: statusOf(path)!, ...kind });
  return {
    file,
    path,
    read: async () => `${await file.read(1000)}`,
    [Symbol.dispose]() {
      file.close();
      folder[Symbol.dispose]();
    },
  };
}

/** The position after some text was taken. */
function after(text: string): Partial<Position> {
  return { head: text.slice(0, 512), tail: text.slice(-128), offset: text.length };
}

ifAllowed.test("FollowedFile.read() knows its bytes by their head and tail, and lets a copy be shorter", async () => {
  const copy = (text: string, start?: number, rescued = "") => ({
    ...after(text),
    isCopy: true,
    ...start !== undefined && { rescued: { start, text: rescued } },
  });
  const cases: [stored: string, position: Partial<Position>, read: string][] = [
    ["abcd", after("ab"), "cd"],
    ["a", after("ab"), "replaced"],
    ["xbcd", after("ab"), "replaced"],
    [`${LONG}xy`, after(`${LONG}x`), "y"],
    [`${LONG}zy`, after(`${LONG}x`), "replaced"],
    [`x${LONG.slice(1)}y`, after(LONG), "replaced"],
    [LONG, after(`${LONG}x`), "replaced"],
    [LONG, copy(`${LONG}x`), ""],
    ["a", copy("ab"), ""],
    ["x", copy("ab"), "replaced"],
    ["abc", copy("ab", 1, "bcde"), "cde"],
    ["abc", copy("ab", 3, "de"), "cde"],
    ["abc", copy("ab", 4, "e"), "c"],
    ["abc", copy("ab", 1, "bxde"), "c"],
    ["abc", { ...copy("ab", 1, "bcde"), isCopy: false }, "c"],
  ];
  for (const [i, [stored, position, expected]] of cases.entries()) {
    using rig = setUp(stored, position);
    assertEquals(await rig.read(), expected, `case ${i}`);
    const { wasReplaced, inode } = rig.file.position, isReplaced = expected === "replaced";
    assertEquals(
      [wasReplaced, inode === "", !rig.file.status],
      Array(3).fill(isReplaced),
      `case ${i}`,
    );
  }
});

ifAllowed.test("FollowedFile reads a compressed file, whose rest is its whole size", async () => {
  const packed = gzipSync(`${LONG}rest`), position = { ...after(LONG), isCompressed: true };
  using same = setUp(packed, position), other = setUp(packed, { ...position, head: "other" });
  assertEquals([same.file.restBytes, await same.read(), same.file.restBytes], [
    packed.length,
    "rest",
    packed.length,
  ]);
  assertEquals([await other.read(), other.file.restBytes], ["replaced", 0]);
  using plain = setUp(`${LONG}rest`, after(LONG));
  assertEquals(plain.file.restBytes, 4);
  fs.renameSync(same.path, plain.path);
  assertEquals(await plain.read(), "moved");
});

ifAllowed.test("GzipContent reads forwards and backwards, and ends at damage", async () => {
  const text = Array.from({ length: 25_000 }, (_, i) => i).join(" ");
  using rig = setUp(Buffer.concat([gzipSync(text), Buffer.from([0x1f, 0x8b, 9, 9])]));
  const content = rig.file.content = openContent(
    rig.path,
    rig.file.position.inode,
    true,
  ) as GzipContent;
  for (const at of [0, 100_000, 100_005, 5]) {
    assertEquals(`${await content.read(at, 20_000)}`, text.slice(at, at + 20_000));
    assertEquals(content.failure, undefined);
  }
  assertEquals([(await content.read(200_000, 1)).length, content.failure instanceof Error], [
    0,
    true,
  ]);
  assertEquals([statusOf(`${rig.path}/below`), openContent(`${rig.path}.2`, "", false)], [
    undefined,
    undefined,
  ]);
});

ifAllowed.test("FollowedFile compares another file at its offset, and skips to the last line", async () => {
  const relations = { abcd: "longer", abc: "equal", ab: "shorter", abx: "different" };
  for (const [stored, relation] of Object.entries(relations)) {
    using rig = setUp(stored);
    await rig.read();
    rig.file.advance(Buffer.from("abc"));
    assertEquals(await rig.file.compare(rig.file.content!), relation);
  }
  const offsets = { "a\nb": 2, "ab": 0, [`${LONG}\nb`]: 641, [`${LONG}\n${"b".repeat(20)}`]: 661 };
  for (const [stored, offset] of Object.entries(offsets)) {
    using rig = setUp(stored);
    await rig.read();
    await rig.file.skipToEnd(rig.file.content!, stored.length, 10);
    assertEquals([rig.file.position.offset, await rig.read()], [offset, stored.slice(offset)]);
  }
});

ifAllowed.test("FollowedFile.keepEnd() rescues the newest bytes of this generation only", async () => {
  const rescue = async (writes: string[], shared = "") => {
    using rig = setUp("a");
    await rig.read();
    rig.file.sharedEnd = new SharedEnd();
    rig.file.sharedEnd.write(0, Buffer.from(shared));
    for (const text of writes) {
      fs.writeFileSync(rig.path, text);
      rig.file.keepEnd();
      assertEquals(rig.file.sharedEnd.isRotating, true);
    }
    fs.writeFileSync(rig.path, "");
    assertEquals([await rig.read(), rig.file.sharedEnd.isRotating], ["replaced", false]);
    const { rescued } = rig.file.position;
    return rescued && [rescued.start, rescued.text.length, rescued.text.slice(-3)];
  };
  assertEquals(await rescue([]), undefined);
  assertEquals(await rescue(["ab", "ab", "abc", "a", "other"]), [0, 3, "abc"]);
  assertEquals(await rescue(["ab"], "abc"), [0, 3, "abc"]);
  assertEquals(await rescue(["abc"], "ab"), [0, 3, "abc"]);
  const grown = (...sizes: number[]) => rescue(sizes.map((size) => "a".repeat(size)));
  assertEquals(await grown(10, 30, END_BYTES + 20), [10, END_BYTES + 10, "aaa"]);
  assertEquals(await grown(10, END_BYTES + 20), [20, END_BYTES, "aaa"]);
});
