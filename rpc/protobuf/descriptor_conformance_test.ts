/** Descriptors against those of `protoc`, and of `buf` for editions, for the files of Google's conformance suite. */
import { assert, assertEquals } from "@std/assert";
import { conformanceTest } from "../../_internal/testing/suites.ts";
import { loadProto, wellKnownTypes } from "./mod.ts";

const ORACLES = {
  protoc: {
    args: (file: string) => ["--descriptor_set_out=/dev/stdout", file],
    files: ["proto2", "proto3"],
  },
  buf: {
    args: (
      file: string,
    ) => [
      "build",
      "--as-file-descriptor-set",
      "--exclude-source-info",
      "--exclude-imports",
      "-o",
      "-",
      "--path",
      file,
    ],
    files: ["proto2_editions", "proto3_editions", "edition2023"],
  },
};

for (const [program, { args, files }] of Object.entries(ORACLES)) {
  for (const file of files.map((name) => `google/protobuf/test_messages_${name}.proto`)) {
    conformanceTest(`the descriptor of ${file} is that of ${program}, byte for byte`, {
      suite: "protobuf",
      program,
    }, async (suite) => {
      const cwd = `${suite}/include`;
      const { success, stdout, stderr } = await new Deno.Command(program, { args: args(file), cwd })
        .output();
      assert(success, new TextDecoder().decode(stderr));
      const [type] = Object.values(await loadProto(`${cwd}/${file}`, { importPaths: [cwd] }));
      const set = wellKnownTypes().message("google.protobuf.FileDescriptorSet");
      const ours = { file: [type.file.proto] };
      assertEquals(set.toText(ours), set.toText(set.decode(stdout)));
      assertEquals(set.encode(ours), stdout);
    });
  }
}
