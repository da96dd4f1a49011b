// Needs Deno: system calls.
import "../../_internal/testing/whole_file_if_allowed.ts";
import { assertEquals } from "@std/assert";
import { stub } from "@std/testing/mock";
import * as fs from "node:fs";
import { lossHandler, readNeeded, REPAIR_FILE } from "./_losses.ts";
import { FakeKernel, HAS_FAKE_KERNEL } from "./_test_kernel.ts";
import { ImageStore } from "./images/image_store.ts";

Deno.test("a repair keeps a damaged record, and the blobs of the images that it gives up", {
  ignore: !HAS_FAKE_KERNEL,
}, () => {
  using kernel = new FakeKernel();
  using _quiet = stub(console, "error", () => {});
  const path = kernel.folder, blob = "a".repeat(64);
  fs.mkdirSync(`${path}/images/blobs/sha256`, { recursive: true });
  fs.writeFileSync(`${path}/images/blobs/sha256/${blob}`, "a layer");
  fs.writeFileSync(`${path}/images/index.json`, '{"manifests":[');
  fs.writeFileSync(`${path}/networks.json`, '{"networks":[');
  fs.writeFileSync(`${path}/${REPAIR_FILE}`, "");

  const onLoss = lossHandler(path);
  new ImageStore(`${path}/images`, () => undefined, onLoss);
  readNeeded(`${path}/networks.json`, onLoss, "forget the networks");

  assertEquals(fs.readdirSync(`${path}/images/blobs/sha256`), []);
  assertEquals(fs.readFileSync(`${path}/lost/images-blobs-sha256/${blob}`, "utf8"), "a layer");
  assertEquals(fs.readFileSync(`${path}/lost/networks.json`, "utf8"), '{"networks":[');
});
