/** Machines in SQLite. The comment on each names its bug. */

import * as v from "valibot";
import { between, change, type Database, id, inSqlite, insert, refuse, type Twins, text, value } from "./define.js";

const HOUR = 3_600_000;
const need = (db: Database, sql: string, ...values: unknown[]) => value(db, sql, ...values) ?? refuse("not allowed");

export const IN_SQLITE = {
  // When someone leaves the waiting list, the next one gets a seat.
  "waiting list": (hasBug) =>
    inSqlite(
      `CREATE TABLE classes (id INTEGER PRIMARY KEY, seats);
       CREATE TABLE joins (id INTEGER PRIMARY KEY, class, user, seated, UNIQUE (class, user))`,
      (command) => ({
        create: command({ title: text, seats: between(2, 50) }, (db, { seats }) =>
          insert(db, "INSERT INTO classes VALUES (NULL, ?)", seats),
        ),
        join: command({ classId: id }, (db, { classId }, { user }) => {
          const free = need(
            db,
            "SELECT seats - (SELECT total(seated) FROM joins WHERE class = c.id) FROM classes c WHERE id = ?",
            classId,
          );
          return change(db, "INSERT INTO joins VALUES (NULL, ?, ?, ? > 0)", classId, user, free);
        }),
        leave: command({ classId: id }, (db, { classId }, { user }) => {
          if (need(db, "DELETE FROM joins WHERE class = ? AND user = ? RETURNING seated", classId, user) || hasBug)
            change(
              db,
              "UPDATE joins SET seated = 1 WHERE id = (SELECT min(id) FROM joins WHERE class = ? AND NOT seated)",
              classId,
            );
        }),
      }),
      "SELECT 1 FROM classes c WHERE seats < (SELECT total(seated) FROM joins WHERE class = c.id)",
    ),

  // The limit of a refund ignores the refunds that still wait for approval.
  "pending refunds": (hasBug) =>
    inSqlite(
      `CREATE TABLE orders (id INTEGER PRIMARY KEY, user, cents, status);
       CREATE TABLE refunds (id INTEGER PRIMARY KEY, ord, cents, approved)`,
      (command) => ({
        order: command({ cents: between(100, 1e5) }, (db, { cents }, { user }) =>
          insert(db, "INSERT INTO orders VALUES (NULL, ?, ?, 'new')", user, cents),
        ),
        pay: command({ orderId: id }, (db, { orderId }, { user }) =>
          change(db, "UPDATE orders SET status = 'paid' WHERE id = ? AND user = ? AND status = 'new'", orderId, user),
        ),
        deliver: command({ orderId: id }, (db, { orderId }) =>
          change(db, "UPDATE orders SET status = 'done' WHERE id = ? AND status = 'paid'", orderId),
        ),
        claim: command({ orderId: id, cents: between(1, 1e5) }, (db, { cents, orderId }, { user }) => {
          const paid = need(
            db,
            "SELECT cents FROM orders WHERE id = ? AND user = ? AND status = 'done'",
            orderId,
            user,
          );
          const claimed = need(
            db,
            "SELECT total(cents) FROM refunds WHERE ord = ? AND approved >= ?",
            orderId,
            Number(hasBug),
          );
          return claimed + cents <= paid && insert(db, "INSERT INTO refunds VALUES (NULL, ?, ?, 0)", orderId, cents);
        }),
        approve: command({ refundId: id }, (db, { refundId }) =>
          change(db, "UPDATE refunds SET approved = 1 WHERE id = ? AND NOT approved", refundId),
        ),
      }),
      "SELECT 1 FROM refunds WHERE approved GROUP BY ord HAVING sum(cents) > (SELECT cents FROM orders WHERE id = ord)",
    ),

  // A cancelled booking is restored although its room has been booked again.
  "restored booking": (hasBug) => {
    const isFree = (db: Database, booking: unknown) =>
      value(
        db,
        `SELECT 1 FROM bookings a JOIN bookings b USING (room)
        WHERE a.id = ? AND b.id <> a.id AND b.active AND a.start < b.end AND b.start < a.end`,
        booking,
      ) === undefined;
    return inSqlite(
      `CREATE TABLE rooms (id INTEGER PRIMARY KEY, name);
       CREATE TABLE bookings (id INTEGER PRIMARY KEY, room REFERENCES rooms, user, start, end, active)`,
      (command) => ({
        addRoom: command({ name: text }, (db, { name }) => insert(db, "INSERT INTO rooms VALUES (NULL, ?)", name)),
        book: command(
          { roomId: id, day: between(1, 365), nights: between(1, 14) },
          (db, { day, nights, roomId }, { user }) => {
            const booking = insert(
              db,
              "INSERT INTO bookings VALUES (NULL, ?, ?, ?, ?, 1)",
              roomId,
              user,
              day,
              day + nights,
            );
            return isFree(db, booking.id) ? booking : refuse("taken");
          },
        ),
        cancel: command({ bookingId: id }, (db, { bookingId }, { user }) =>
          change(db, "UPDATE bookings SET active = 0 WHERE id = ? AND user = ? AND active", bookingId, user),
        ),
        restore: command(
          { bookingId: id },
          (db, { bookingId }, { user }) =>
            (hasBug || isFree(db, bookingId)) &&
            change(db, "UPDATE bookings SET active = 1 WHERE id = ? AND user = ? AND NOT active", bookingId, user),
        ),
      }),
      "SELECT 1 FROM bookings a JOIN bookings b USING (room) WHERE a.id < b.id AND a.active AND b.active AND a.start < b.end AND b.start < a.end",
    );
  },

  // The last owner accepts an old invitation, and becomes a plain member.
  "last owner": (hasBug) => {
    const asOwner = (db: Database, team: number, user: string) =>
      need(db, "SELECT 1 FROM members WHERE team = ? AND user = ? AND owner", team, user);
    return inSqlite(
      `CREATE TABLE teams (id INTEGER PRIMARY KEY); CREATE TABLE invitations (token PRIMARY KEY, team, user);
       CREATE TABLE members (team, user, owner, PRIMARY KEY (team, user))`,
      (command) => ({
        found: command({ name: text }, (db, _, { user }) => {
          const team = insert(db, "INSERT INTO teams VALUES (NULL)");
          return change(db, "INSERT INTO members VALUES (?, ?, 1)", team.id, user) && team;
        }),
        invite: command({ teamId: id, userId: text }, (db, { teamId, userId }, { random, user }) => {
          asOwner(db, teamId, user);
          if (value(db, "SELECT 1 FROM members WHERE team = ? AND user = ?", teamId, userId)) refuse("a member");
          const token = random().toString(36);
          return change(db, "INSERT INTO invitations VALUES (?, ?, ?)", token, teamId, userId) && { token };
        }),
        accept: command({ token: text }, (db, { token }, { user }) => {
          const team = need(db, "DELETE FROM invitations WHERE token = ? AND user = ? RETURNING team", token, user);
          return change(db, `INSERT OR ${hasBug ? "REPLACE" : "IGNORE"} INTO members VALUES (?, ?, 0)`, team, user);
        }),
        handOver: command({ teamId: id, userId: text }, (db, { teamId, userId }, { user }) => {
          asOwner(db, teamId, user);
          need(db, "SELECT 1 FROM members WHERE team = ? AND user = ?", teamId, userId);
          change(db, "UPDATE members SET owner = user = ? WHERE team = ?", userId, teamId);
        }),
      }),
      "SELECT 1 FROM members GROUP BY team HAVING sum(owner) = 0",
    );
  },

  // An archived card that is deleted closes its gap a second time.
  "card positions": (hasBug) => {
    const closeGap = (db: Database, card: number) =>
      change(
        db,
        "UPDATE cards SET place = place - 1 WHERE shown AND (list, 1) = (SELECT list, cards.place > c.place FROM cards c WHERE id = ?)",
        card,
      );
    return inSqlite(
      `CREATE TABLE lists (id INTEGER PRIMARY KEY, user);
       CREATE TABLE cards (id INTEGER PRIMARY KEY, list, place, shown)`,
      (command) => ({
        addList: command({ title: text }, (db, _, { user }) => insert(db, "INSERT INTO lists VALUES (NULL, ?)", user)),
        addCard: command({ listId: id, title: text }, (db, { listId }, { user }) => {
          need(db, "SELECT 1 FROM lists WHERE id = ? AND user = ?", listId, user);
          return insert(
            db,
            "INSERT INTO cards SELECT NULL, ?, count(*), 1 FROM cards WHERE list = ? AND shown",
            listId,
            listId,
          );
        }),
        archive: command({ cardId: id }, (db, { cardId }) => {
          need(db, "UPDATE cards SET shown = 0 WHERE id = ? AND shown RETURNING 1", cardId);
          closeGap(db, cardId);
        }),
        remove: command({ cardId: id }, (db, { cardId }) => {
          if (need(db, "SELECT shown FROM cards WHERE id = ?", cardId) || hasBug) closeGap(db, cardId);
          change(db, "DELETE FROM cards WHERE id = ?", cardId);
        }),
      }),
      "SELECT 1 FROM cards WHERE shown GROUP BY list HAVING count(DISTINCT place) < count(*) OR max(place) >= count(*)",
    );
  },

  // A cancellation also returns the items that have been shipped.
  "partial shipment": (hasBug) =>
    inSqlite(
      `CREATE TABLE products (sku PRIMARY KEY, reserved); INSERT INTO products VALUES ('KETTLE-1', 0), ('TEAPOT-2', 0);
       CREATE TABLE orders (id INTEGER PRIMARY KEY, user, sku, count, shipped, paid)`,
      (command) => ({
        order: command({ sku: text, count: between(1, 100) }, (db, { count, sku }, { user }) => {
          need(db, "UPDATE products SET reserved = reserved + ? WHERE sku = ? RETURNING 1", count, sku);
          return insert(db, "INSERT INTO orders VALUES (NULL, ?, ?, ?, 0, 0)", user, sku, count);
        }),
        pay: command({ orderId: id }, (db, { orderId }, { user }) =>
          change(db, "UPDATE orders SET paid = 1 WHERE id = ? AND user = ? AND NOT paid", orderId, user),
        ),
        ship: command({ orderId: id, count: between(1, 100) }, (db, { count, orderId }) => {
          const sku = need(
            db,
            "UPDATE orders SET shipped = shipped + ? WHERE id = ? AND paid AND shipped + ? <= count RETURNING sku",
            count,
            orderId,
            count,
          );
          change(db, "UPDATE products SET reserved = reserved - ? WHERE sku = ?", count, sku);
        }),
        cancel: command({ orderId: id }, (db, { orderId }, { user }) => {
          const sku = need(db, "SELECT sku FROM orders WHERE id = ? AND user = ? AND shipped < count", orderId, user);
          const count = need(
            db,
            "DELETE FROM orders WHERE id = ? RETURNING count - shipped * ?",
            orderId,
            Number(!hasBug),
          );
          change(db, "UPDATE products SET reserved = reserved - ? WHERE sku = ?", count, sku);
        }),
      }),
      "SELECT 1 FROM products p WHERE reserved <> (SELECT total(count - shipped) FROM orders WHERE sku = p.sku)",
    ),

  // SQLite reuses the id of a deleted post, so a new post inherits its likes.
  "reused id": (hasBug) =>
    inSqlite(
      `CREATE TABLE posts (id INTEGER PRIMARY KEY ${hasBug ? "" : "AUTOINCREMENT"}, user, public, likes);
       CREATE TABLE likes (post, user, PRIMARY KEY (post, user))`,
      (command) => ({
        draft: command({ body: text }, (db, _, { user }) =>
          insert(db, "INSERT INTO posts VALUES (NULL, ?, 0, 0)", user),
        ),
        publish: command({ postId: id }, (db, { postId }, { user }) =>
          change(db, "UPDATE posts SET public = 1 WHERE id = ? AND user = ?", postId, user),
        ),
        like: command({ postId: id }, (db, { postId }, { user }) => {
          need(
            db,
            "UPDATE posts SET likes = likes + 1 WHERE id = ? AND public AND user <> ? RETURNING 1",
            postId,
            user,
          );
          change(db, "INSERT INTO likes VALUES (?, ?)", postId, user);
        }),
        remove: command({ postId: id }, (db, { postId }, { user }) =>
          change(db, "DELETE FROM posts WHERE id = ? AND user = ?", postId, user),
        ),
      }),
      "SELECT 1 FROM posts WHERE likes <> (SELECT count(*) FROM likes WHERE post = id)",
    ),

  // A change of address ignores the case of letters only when it is requested, not when it is confirmed.
  "email case": (hasBug) => {
    const email = v.pipe(v.string(), v.email());
    const isTaken = (db: Database, address: unknown, ignoresCase = true) =>
      value(db, `SELECT 1 FROM users WHERE email = ? ${ignoresCase ? "COLLATE NOCASE" : ""}`, address) !== undefined;
    return inSqlite(
      "CREATE TABLE users (name PRIMARY KEY, email, wanted)",
      (command) => ({
        register: command(
          { email },
          (db, { email }, { user }) =>
            !isTaken(db, email) && change(db, "INSERT INTO users VALUES (?, ?, NULL)", user, email),
        ),
        request: command(
          { email },
          (db, { email }, { user }) =>
            !isTaken(db, email) && change(db, "UPDATE users SET wanted = ? WHERE name = ?", email, user),
        ),
        confirm: command({}, (db, _, { user }) => {
          if (isTaken(db, need(db, "SELECT wanted FROM users WHERE name = ?", user), !hasBug)) refuse("taken");
          change(db, "UPDATE users SET email = wanted, wanted = NULL WHERE name = ?", user);
        }),
      }),
      "SELECT 1 FROM users GROUP BY lower(email) HAVING count(*) > 1",
    );
  },

  // An overdue loan is renewed although the book has since been declared lost, replaced and lent again.
  "overdue loan": (hasBug) =>
    inSqlite(
      `CREATE TABLE books (id INTEGER PRIMARY KEY);
       CREATE TABLE loans (id INTEGER PRIMARY KEY, book REFERENCES books, user, until, open)`,
      (command) => ({
        add: command({ title: text }, (db) => insert(db, "INSERT INTO books VALUES (NULL)")),
        borrow: command({ bookId: id }, (db, { bookId }, { now, user }) => {
          if (value(db, "SELECT 1 FROM loans WHERE book = ? AND open", bookId)) refuse("lent");
          return insert(db, "INSERT INTO loans VALUES (NULL, ?, ?, ?, 1)", bookId, user, now + 14 * 24 * HOUR);
        }),
        giveBack: command({ loanId: id }, (db, { loanId }, { user }) =>
          change(db, "DELETE FROM loans WHERE id = ? AND user = ?", loanId, user),
        ),
        writeOff: command({ loanId: id }, (db, { loanId }, { now }) =>
          change(db, "UPDATE loans SET open = 0 WHERE id = ? AND open AND until < ?", loanId, now),
        ),
        renew: command({ loanId: id }, (db, { loanId }, { now, user }) =>
          change(
            db,
            "UPDATE loans SET until = ?, open = 1 WHERE id = ? AND user = ? AND open >= ?",
            now + 7 * 24 * HOUR,
            loanId,
            user,
            Number(!hasBug),
          ),
        ),
      }),
      "SELECT 1 FROM loans WHERE open GROUP BY book HAVING count(*) > 1",
    ),

  // The shares of an expense are rounded one by one, which loses a cent among three people.
  "split expense": (hasBug) =>
    inSqlite(
      `CREATE TABLE groups (id INTEGER PRIMARY KEY, code UNIQUE);
       CREATE TABLE members (grp, user, balance, PRIMARY KEY (grp, user))`,
      (command) => ({
        create: command({ name: text }, (db, _, { index }) => ({
          ...insert(db, "INSERT INTO groups VALUES (NULL, ?)", `G-${index}`),
          code: `G-${index}`,
        })),
        join: command({ code: text }, (db, { code }, { user }) =>
          change(db, "INSERT INTO members SELECT id, ?, 0 FROM groups WHERE code = ?", user, code),
        ),
        spend: command({ groupId: id, euros: between(1, 1000) }, (db, { euros, groupId }, { user }) => {
          const count = need(db, "SELECT count(*) FROM members WHERE grp = ?", groupId);
          const share = Math.floor((100 * euros) / count);
          need(
            db,
            "UPDATE members SET balance = balance + ? WHERE grp = ? AND user = ? RETURNING 1",
            hasBug ? 100 * euros : share * count,
            groupId,
            user,
          );
          change(db, "UPDATE members SET balance = balance - ? WHERE grp = ?", share, groupId);
        }),
      }),
      "SELECT 1 FROM members GROUP BY grp HAVING sum(balance) <> 0",
    ),
} satisfies Twins;
