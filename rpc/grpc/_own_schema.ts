/** Schemas of the services that come with every gRPC server. */
import { linkFile, parseProtoSource } from "../protobuf/internal.ts";
import { createRegistry, type ProtoFile, wellKnownTypes } from "../protobuf/mod.ts";

/** Reads the text of a `.proto` file that imports nothing. */
export function readSchema(name: string, text: string): ProtoFile {
  return linkFile(parseProtoSource(text, name), createRegistry(), wellKnownTypes());
}
