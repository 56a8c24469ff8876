/** Sends small queries from a process of its own, so that the server's CPU time has none of the client's. Arguments: a URL and a count. */

import { connect } from "node:net";

const CONNECTIONS = 64;
const [url, count] = [new URL(process.argv[2] ?? ""), Number(process.argv[3])];
const REQUEST = `POST ${url.pathname} HTTP/1.1\r\nhost: ${url.host}\r\ncontent-type: application/json\r\ncontent-length: 1\r\n\r\n7`;

let left = count;
for (let opened = 0; opened < CONNECTIONS; opened++) {
  const socket = connect(Number(url.port), url.hostname).setEncoding("latin1");
  const next = () => (left-- > 0 ? socket.write(REQUEST) : socket.destroy());
  let response = "";
  socket.on("data", (text: string) => {
    response += text;
    if (!response.includes("}")) return;
    if (!response.startsWith("HTTP/1.1 200")) throw new Error(`a query has failed: ${response}`);
    response = "";
    next();
  });
  next();
}
