// deno-fmt-ignore-file
// deno-lint-ignore-file
// Types of chat/v1/chat.proto, made by "rpc/cli.ts generate".
import type { EnumNumber, MessageType, ServiceType } from "../../../../mod.ts";
import type * as shared_id_pb from "../../shared/id_pb.ts";

/**
 * A line in a room.
 * It has an author.
 */
export interface Message {
  /** Who wrote it. */
  userName: string;
  /**
   * Field 2.
   * @deprecated
   */
  sentNs?: bigint;
  /** Field 3. */
  parts: Message_Part[];
  /** Field 4. */
  kinds: { [key: string]: Message_Part_Kind };
  /** Field 5. */
  text?: string;
  /** Field 6. */
  image?: shared_id_pb.Id;
}

/** The message chat.v1.Message.Part. */
export interface Message_Part {
  /** Field 1. */
  kind: Message_Part_Kind;
}

/** The enum chat.v1.Message.Part.Kind: 0 NONE, 2 BOLD. */
export type Message_Part_Kind = EnumNumber<"NONE" | "BOLD">;

/** The message chat.v1.Uint8Array. */
export interface Uint8Array$ {}

/** The result of `loadProto<Exports>("chat/v1/chat.proto")`. */
export interface Exports {
  Message: MessageType<Message>;
  Uint8Array: MessageType<Uint8Array$>;
  Chat: ServiceType<{
    /** Sends one line. */
    sendMessage: { request: Message; response: shared_id_pb.Id; clientStreaming: false; serverStreaming: false };
    /** Calls /chat.v1.Chat/Talk. */
    talk: { request: Message; response: Message; clientStreaming: true; serverStreaming: true };
  }>;
}
