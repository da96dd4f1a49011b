/** The chat, for the stack, which runs it as its gRPC service. */
export { ChatRooms } from "./chat_rooms.ts";
