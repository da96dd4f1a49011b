// @ts-nocheck: tests need no type annotations
import { assert } from "@std/assert";
import { existsSync } from "node:fs";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { IS_SOAK } from "../../_internal/testing/settings.ts";
import { DEBIAN_FOLDER, learn } from "./examples/fashion_mnist.ts";

const reason = !IS_SOAK
  ? "only `deno task soak` runs it"
  : !existsSync(DEBIAN_FOLDER) && "dataset-fashion-mnist is not installed";

for (const [kind, goal] of [["dense", 0.88], ["convolutional", 0.9]]) {
  const name = `Fashion-MNIST: a ${kind} network reaches ${goal * 100} %`;
  ifAllowed.test(reason ? `${name} (ignored: ${reason})` : name, { ignore: !!reason }, async () => {
    const accuracy = await learn(kind, DEBIAN_FOLDER);
    assert(accuracy >= goal, `${accuracy}`);
  });
}
