/**
 * The messages and services of etcd's API.
 *
 * Generated from host/server/api/etcd/proto/ by `npm run generate`: change those.
 */

import { defineMessage, type MessageType } from "../../net/protobuf/schema.js";

export const SortOrder = {
  NONE: 0,
  ASCEND: 1,
  DESCEND: 2,
} as const;

export const SortTarget = {
  KEY: 0,
  VERSION: 1,
  CREATE: 2,
  MOD: 3,
  VALUE: 4,
} as const;

export const CompareResult = {
  EQUAL: 0,
  GREATER: 1,
  LESS: 2,
  NOT_EQUAL: 3,
} as const;

export const CompareTarget = {
  VERSION: 0,
  CREATE: 1,
  MOD: 2,
  VALUE: 3,
  LEASE: 4,
} as const;

export const AlarmType = {
  NONE: 0,
  NOSPACE: 1,
  CORRUPT: 2,
} as const;

export const AlarmAction = {
  GET: 0,
  ACTIVATE: 1,
  DEACTIVATE: 2,
} as const;

export const DowngradeAction = {
  VALIDATE: 0,
  ENABLE: 1,
  CANCEL: 2,
} as const;

export const FilterType = {
  NOPUT: 0,
  NODELETE: 1,
} as const;

export const ServingStatus = {
  UNKNOWN: 0,
  SERVING: 1,
  NOT_SERVING: 2,
  SERVICE_UNKNOWN: 3,
} as const;

export const EventType = {
  PUT: 0,
  DELETE: 1,
} as const;

export const PermissionType = {
  READ: 0,
  WRITE: 1,
  READWRITE: 2,
} as const;

export type AuthEnableRequest = Readonly<Record<never, never>>;
export const AuthEnableRequest: MessageType<AuthEnableRequest> = defineMessage("etcdserverpb.AuthEnableRequest", []);

export interface AuthEnableResponse {
  readonly header: ResponseHeader | undefined;
}
export const AuthEnableResponse: MessageType<AuthEnableResponse> = defineMessage("etcdserverpb.AuthEnableResponse", [
  { number: 1, name: "header", original: "header", kind: "message", type: () => ResponseHeader },
]);

export type AuthDisableRequest = Readonly<Record<never, never>>;
export const AuthDisableRequest: MessageType<AuthDisableRequest> = defineMessage("etcdserverpb.AuthDisableRequest", []);

export interface AuthDisableResponse {
  readonly header: ResponseHeader | undefined;
}
export const AuthDisableResponse: MessageType<AuthDisableResponse> = defineMessage("etcdserverpb.AuthDisableResponse", [
  { number: 1, name: "header", original: "header", kind: "message", type: () => ResponseHeader },
]);

export type AuthStatusRequest = Readonly<Record<never, never>>;
export const AuthStatusRequest: MessageType<AuthStatusRequest> = defineMessage("etcdserverpb.AuthStatusRequest", []);

export interface AuthStatusResponse {
  readonly header: ResponseHeader | undefined;
  readonly enabled: boolean;
  readonly authRevision: number;
}
export const AuthStatusResponse: MessageType<AuthStatusResponse> = defineMessage("etcdserverpb.AuthStatusResponse", [
  { number: 1, name: "header", original: "header", kind: "message", type: () => ResponseHeader },
  { number: 2, name: "enabled", original: "enabled", kind: "bool" },
  { number: 3, name: "authRevision", original: "authRevision", kind: "uint64" },
]);

export interface AuthenticateRequest {
  readonly name: string;
  readonly password: string;
}
export const AuthenticateRequest: MessageType<AuthenticateRequest> = defineMessage("etcdserverpb.AuthenticateRequest", [
  { number: 1, name: "name", original: "name", kind: "string" },
  { number: 2, name: "password", original: "password", kind: "string" },
]);

export interface AuthenticateResponse {
  readonly header: ResponseHeader | undefined;
  readonly token: string;
}
export const AuthenticateResponse: MessageType<AuthenticateResponse> = defineMessage(
  "etcdserverpb.AuthenticateResponse",
  [
    { number: 1, name: "header", original: "header", kind: "message", type: () => ResponseHeader },
    { number: 2, name: "token", original: "token", kind: "string" },
  ],
);

export interface AuthUserAddRequest {
  readonly name: string;
  readonly password: string;
  readonly options: UserAddOptions | undefined;
  readonly hashedPassword: string;
}
export const AuthUserAddRequest: MessageType<AuthUserAddRequest> = defineMessage("etcdserverpb.AuthUserAddRequest", [
  { number: 1, name: "name", original: "name", kind: "string" },
  { number: 2, name: "password", original: "password", kind: "string" },
  { number: 3, name: "options", original: "options", kind: "message", type: () => UserAddOptions },
  { number: 4, name: "hashedPassword", original: "hashedPassword", kind: "string" },
]);

export interface AuthUserAddResponse {
  readonly header: ResponseHeader | undefined;
}
export const AuthUserAddResponse: MessageType<AuthUserAddResponse> = defineMessage("etcdserverpb.AuthUserAddResponse", [
  { number: 1, name: "header", original: "header", kind: "message", type: () => ResponseHeader },
]);

export interface AuthUserGetRequest {
  readonly name: string;
}
export const AuthUserGetRequest: MessageType<AuthUserGetRequest> = defineMessage("etcdserverpb.AuthUserGetRequest", [
  { number: 1, name: "name", original: "name", kind: "string" },
]);

export interface AuthUserGetResponse {
  readonly header: ResponseHeader | undefined;
  readonly roles: readonly string[];
}
export const AuthUserGetResponse: MessageType<AuthUserGetResponse> = defineMessage("etcdserverpb.AuthUserGetResponse", [
  { number: 1, name: "header", original: "header", kind: "message", type: () => ResponseHeader },
  { number: 2, name: "roles", original: "roles", kind: "string", repeated: true },
]);

export type AuthUserListRequest = Readonly<Record<never, never>>;
export const AuthUserListRequest: MessageType<AuthUserListRequest> = defineMessage(
  "etcdserverpb.AuthUserListRequest",
  [],
);

export interface AuthUserListResponse {
  readonly header: ResponseHeader | undefined;
  readonly users: readonly string[];
}
export const AuthUserListResponse: MessageType<AuthUserListResponse> = defineMessage(
  "etcdserverpb.AuthUserListResponse",
  [
    { number: 1, name: "header", original: "header", kind: "message", type: () => ResponseHeader },
    { number: 2, name: "users", original: "users", kind: "string", repeated: true },
  ],
);

export interface AuthUserDeleteRequest {
  readonly name: string;
}
export const AuthUserDeleteRequest: MessageType<AuthUserDeleteRequest> = defineMessage(
  "etcdserverpb.AuthUserDeleteRequest",
  [{ number: 1, name: "name", original: "name", kind: "string" }],
);

export interface AuthUserDeleteResponse {
  readonly header: ResponseHeader | undefined;
}
export const AuthUserDeleteResponse: MessageType<AuthUserDeleteResponse> = defineMessage(
  "etcdserverpb.AuthUserDeleteResponse",
  [{ number: 1, name: "header", original: "header", kind: "message", type: () => ResponseHeader }],
);

export interface AuthUserChangePasswordRequest {
  readonly name: string;
  readonly password: string;
  readonly hashedPassword: string;
}
export const AuthUserChangePasswordRequest: MessageType<AuthUserChangePasswordRequest> = defineMessage(
  "etcdserverpb.AuthUserChangePasswordRequest",
  [
    { number: 1, name: "name", original: "name", kind: "string" },
    { number: 2, name: "password", original: "password", kind: "string" },
    { number: 3, name: "hashedPassword", original: "hashedPassword", kind: "string" },
  ],
);

export interface AuthUserChangePasswordResponse {
  readonly header: ResponseHeader | undefined;
}
export const AuthUserChangePasswordResponse: MessageType<AuthUserChangePasswordResponse> = defineMessage(
  "etcdserverpb.AuthUserChangePasswordResponse",
  [{ number: 1, name: "header", original: "header", kind: "message", type: () => ResponseHeader }],
);

export interface AuthUserGrantRoleRequest {
  readonly user: string;
  readonly role: string;
}
export const AuthUserGrantRoleRequest: MessageType<AuthUserGrantRoleRequest> = defineMessage(
  "etcdserverpb.AuthUserGrantRoleRequest",
  [
    { number: 1, name: "user", original: "user", kind: "string" },
    { number: 2, name: "role", original: "role", kind: "string" },
  ],
);

export interface AuthUserGrantRoleResponse {
  readonly header: ResponseHeader | undefined;
}
export const AuthUserGrantRoleResponse: MessageType<AuthUserGrantRoleResponse> = defineMessage(
  "etcdserverpb.AuthUserGrantRoleResponse",
  [{ number: 1, name: "header", original: "header", kind: "message", type: () => ResponseHeader }],
);

export interface AuthUserRevokeRoleRequest {
  readonly name: string;
  readonly role: string;
}
export const AuthUserRevokeRoleRequest: MessageType<AuthUserRevokeRoleRequest> = defineMessage(
  "etcdserverpb.AuthUserRevokeRoleRequest",
  [
    { number: 1, name: "name", original: "name", kind: "string" },
    { number: 2, name: "role", original: "role", kind: "string" },
  ],
);

export interface AuthUserRevokeRoleResponse {
  readonly header: ResponseHeader | undefined;
}
export const AuthUserRevokeRoleResponse: MessageType<AuthUserRevokeRoleResponse> = defineMessage(
  "etcdserverpb.AuthUserRevokeRoleResponse",
  [{ number: 1, name: "header", original: "header", kind: "message", type: () => ResponseHeader }],
);

export interface AuthRoleAddRequest {
  readonly name: string;
}
export const AuthRoleAddRequest: MessageType<AuthRoleAddRequest> = defineMessage("etcdserverpb.AuthRoleAddRequest", [
  { number: 1, name: "name", original: "name", kind: "string" },
]);

export interface AuthRoleAddResponse {
  readonly header: ResponseHeader | undefined;
}
export const AuthRoleAddResponse: MessageType<AuthRoleAddResponse> = defineMessage("etcdserverpb.AuthRoleAddResponse", [
  { number: 1, name: "header", original: "header", kind: "message", type: () => ResponseHeader },
]);

export interface AuthRoleGetRequest {
  readonly role: string;
}
export const AuthRoleGetRequest: MessageType<AuthRoleGetRequest> = defineMessage("etcdserverpb.AuthRoleGetRequest", [
  { number: 1, name: "role", original: "role", kind: "string" },
]);

export interface AuthRoleGetResponse {
  readonly header: ResponseHeader | undefined;
  readonly perm: readonly Permission[];
}
export const AuthRoleGetResponse: MessageType<AuthRoleGetResponse> = defineMessage("etcdserverpb.AuthRoleGetResponse", [
  { number: 1, name: "header", original: "header", kind: "message", type: () => ResponseHeader },
  { number: 2, name: "perm", original: "perm", kind: "message", repeated: true, type: () => Permission },
]);

export type AuthRoleListRequest = Readonly<Record<never, never>>;
export const AuthRoleListRequest: MessageType<AuthRoleListRequest> = defineMessage(
  "etcdserverpb.AuthRoleListRequest",
  [],
);

export interface AuthRoleListResponse {
  readonly header: ResponseHeader | undefined;
  readonly roles: readonly string[];
}
export const AuthRoleListResponse: MessageType<AuthRoleListResponse> = defineMessage(
  "etcdserverpb.AuthRoleListResponse",
  [
    { number: 1, name: "header", original: "header", kind: "message", type: () => ResponseHeader },
    { number: 2, name: "roles", original: "roles", kind: "string", repeated: true },
  ],
);

export interface AuthRoleDeleteRequest {
  readonly role: string;
}
export const AuthRoleDeleteRequest: MessageType<AuthRoleDeleteRequest> = defineMessage(
  "etcdserverpb.AuthRoleDeleteRequest",
  [{ number: 1, name: "role", original: "role", kind: "string" }],
);

export interface AuthRoleDeleteResponse {
  readonly header: ResponseHeader | undefined;
}
export const AuthRoleDeleteResponse: MessageType<AuthRoleDeleteResponse> = defineMessage(
  "etcdserverpb.AuthRoleDeleteResponse",
  [{ number: 1, name: "header", original: "header", kind: "message", type: () => ResponseHeader }],
);

export interface AuthRoleGrantPermissionRequest {
  readonly name: string;
  readonly perm: Permission | undefined;
}
export const AuthRoleGrantPermissionRequest: MessageType<AuthRoleGrantPermissionRequest> = defineMessage(
  "etcdserverpb.AuthRoleGrantPermissionRequest",
  [
    { number: 1, name: "name", original: "name", kind: "string" },
    { number: 2, name: "perm", original: "perm", kind: "message", type: () => Permission },
  ],
);

export interface AuthRoleGrantPermissionResponse {
  readonly header: ResponseHeader | undefined;
}
export const AuthRoleGrantPermissionResponse: MessageType<AuthRoleGrantPermissionResponse> = defineMessage(
  "etcdserverpb.AuthRoleGrantPermissionResponse",
  [{ number: 1, name: "header", original: "header", kind: "message", type: () => ResponseHeader }],
);

export interface AuthRoleRevokePermissionRequest {
  readonly role: string;
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
}
export const AuthRoleRevokePermissionRequest: MessageType<AuthRoleRevokePermissionRequest> = defineMessage(
  "etcdserverpb.AuthRoleRevokePermissionRequest",
  [
    { number: 1, name: "role", original: "role", kind: "string" },
    { number: 2, name: "key", original: "key", kind: "bytes" },
    { number: 3, name: "rangeEnd", original: "range_end", kind: "bytes" },
  ],
);

export interface AuthRoleRevokePermissionResponse {
  readonly header: ResponseHeader | undefined;
}
export const AuthRoleRevokePermissionResponse: MessageType<AuthRoleRevokePermissionResponse> = defineMessage(
  "etcdserverpb.AuthRoleRevokePermissionResponse",
  [{ number: 1, name: "header", original: "header", kind: "message", type: () => ResponseHeader }],
);

export interface Member {
  readonly ID: bigint;
  /** Empty until the member has started. */
  readonly name: string;
  /** Where other members reach it. */
  readonly peerURLs: readonly string[];
  /** Where clients reach it. */
  readonly clientURLs: readonly string[];
  readonly isLearner: boolean;
}
export const Member: MessageType<Member> = defineMessage("etcdserverpb.Member", [
  { number: 1, name: "ID", original: "ID", kind: "uid" },
  { number: 2, name: "name", original: "name", kind: "string" },
  { number: 3, name: "peerURLs", original: "peerURLs", kind: "string", repeated: true },
  { number: 4, name: "clientURLs", original: "clientURLs", kind: "string", repeated: true },
  { number: 5, name: "isLearner", original: "isLearner", kind: "bool" },
]);

export interface MemberAddRequest {
  readonly peerURLs: readonly string[];
  readonly isLearner: boolean;
}
export const MemberAddRequest: MessageType<MemberAddRequest> = defineMessage("etcdserverpb.MemberAddRequest", [
  { number: 1, name: "peerURLs", original: "peerURLs", kind: "string", repeated: true },
  { number: 2, name: "isLearner", original: "isLearner", kind: "bool" },
]);

export interface MemberAddResponse {
  readonly header: ResponseHeader | undefined;
  readonly member: Member | undefined;
  readonly members: readonly Member[];
}
export const MemberAddResponse: MessageType<MemberAddResponse> = defineMessage("etcdserverpb.MemberAddResponse", [
  { number: 1, name: "header", original: "header", kind: "message", type: () => ResponseHeader },
  { number: 2, name: "member", original: "member", kind: "message", type: () => Member },
  { number: 3, name: "members", original: "members", kind: "message", repeated: true, type: () => Member },
]);

export interface MemberRemoveRequest {
  readonly ID: bigint;
}
export const MemberRemoveRequest: MessageType<MemberRemoveRequest> = defineMessage("etcdserverpb.MemberRemoveRequest", [
  { number: 1, name: "ID", original: "ID", kind: "uid" },
]);

export interface MemberRemoveResponse {
  readonly header: ResponseHeader | undefined;
  readonly members: readonly Member[];
}
export const MemberRemoveResponse: MessageType<MemberRemoveResponse> = defineMessage(
  "etcdserverpb.MemberRemoveResponse",
  [
    { number: 1, name: "header", original: "header", kind: "message", type: () => ResponseHeader },
    { number: 2, name: "members", original: "members", kind: "message", repeated: true, type: () => Member },
  ],
);

export interface MemberUpdateRequest {
  readonly ID: bigint;
  readonly peerURLs: readonly string[];
}
export const MemberUpdateRequest: MessageType<MemberUpdateRequest> = defineMessage("etcdserverpb.MemberUpdateRequest", [
  { number: 1, name: "ID", original: "ID", kind: "uid" },
  { number: 2, name: "peerURLs", original: "peerURLs", kind: "string", repeated: true },
]);

export interface MemberUpdateResponse {
  readonly header: ResponseHeader | undefined;
  readonly members: readonly Member[];
}
export const MemberUpdateResponse: MessageType<MemberUpdateResponse> = defineMessage(
  "etcdserverpb.MemberUpdateResponse",
  [
    { number: 1, name: "header", original: "header", kind: "message", type: () => ResponseHeader },
    { number: 2, name: "members", original: "members", kind: "message", repeated: true, type: () => Member },
  ],
);

export interface MemberListRequest {
  readonly linearizable: boolean;
}
export const MemberListRequest: MessageType<MemberListRequest> = defineMessage("etcdserverpb.MemberListRequest", [
  { number: 1, name: "linearizable", original: "linearizable", kind: "bool" },
]);

export interface MemberListResponse {
  readonly header: ResponseHeader | undefined;
  readonly members: readonly Member[];
}
export const MemberListResponse: MessageType<MemberListResponse> = defineMessage("etcdserverpb.MemberListResponse", [
  { number: 1, name: "header", original: "header", kind: "message", type: () => ResponseHeader },
  { number: 2, name: "members", original: "members", kind: "message", repeated: true, type: () => Member },
]);

export interface MemberPromoteRequest {
  readonly ID: bigint;
}
export const MemberPromoteRequest: MessageType<MemberPromoteRequest> = defineMessage(
  "etcdserverpb.MemberPromoteRequest",
  [{ number: 1, name: "ID", original: "ID", kind: "uid" }],
);

export interface MemberPromoteResponse {
  readonly header: ResponseHeader | undefined;
  readonly members: readonly Member[];
}
export const MemberPromoteResponse: MessageType<MemberPromoteResponse> = defineMessage(
  "etcdserverpb.MemberPromoteResponse",
  [
    { number: 1, name: "header", original: "header", kind: "message", type: () => ResponseHeader },
    { number: 2, name: "members", original: "members", kind: "message", repeated: true, type: () => Member },
  ],
);

export interface ResponseHeader {
  readonly clusterId: bigint;
  /** The member that answered. */
  readonly memberId: bigint;
  /** The store's revision at the request. */
  readonly revision: number;
  readonly raftTerm: number;
}
export const ResponseHeader: MessageType<ResponseHeader> = defineMessage("etcdserverpb.ResponseHeader", [
  { number: 1, name: "clusterId", original: "cluster_id", kind: "uid" },
  { number: 2, name: "memberId", original: "member_id", kind: "uid" },
  { number: 3, name: "revision", original: "revision", kind: "int64" },
  { number: 4, name: "raftTerm", original: "raft_term", kind: "uint64" },
]);

export interface RangeRequest {
  readonly key: Uint8Array;
  /** The first key beyond the range; empty: `key` alone; a zero byte: all keys from `key` on. */
  readonly rangeEnd: Uint8Array;
  /** Most keys returned; 0: all. */
  readonly limit: number;
  /** The revision to read at; 0: the newest. */
  readonly revision: number;
  readonly sortOrder: number;
  readonly sortTarget: number;
  /** Answered by the asked member from what it has, which may be old. */
  readonly serializable: boolean;
  readonly keysOnly: boolean;
  readonly countOnly: boolean;
  readonly minModRevision: number;
  readonly maxModRevision: number;
  readonly minCreateRevision: number;
  readonly maxCreateRevision: number;
}
export const RangeRequest: MessageType<RangeRequest> = defineMessage("etcdserverpb.RangeRequest", [
  { number: 1, name: "key", original: "key", kind: "bytes" },
  { number: 2, name: "rangeEnd", original: "range_end", kind: "bytes" },
  { number: 3, name: "limit", original: "limit", kind: "int64" },
  { number: 4, name: "revision", original: "revision", kind: "int64" },
  { number: 5, name: "sortOrder", original: "sort_order", kind: "enum", values: SortOrder },
  { number: 6, name: "sortTarget", original: "sort_target", kind: "enum", values: SortTarget },
  { number: 7, name: "serializable", original: "serializable", kind: "bool" },
  { number: 8, name: "keysOnly", original: "keys_only", kind: "bool" },
  { number: 9, name: "countOnly", original: "count_only", kind: "bool" },
  { number: 10, name: "minModRevision", original: "min_mod_revision", kind: "int64" },
  { number: 11, name: "maxModRevision", original: "max_mod_revision", kind: "int64" },
  { number: 12, name: "minCreateRevision", original: "min_create_revision", kind: "int64" },
  { number: 13, name: "maxCreateRevision", original: "max_create_revision", kind: "int64" },
]);

export interface RangeResponse {
  readonly header: ResponseHeader | undefined;
  readonly kvs: readonly KeyValue[];
  /** The limit left some out. */
  readonly more: boolean;
  /** Keys in the range, whatever the limit. */
  readonly count: number;
}
export const RangeResponse: MessageType<RangeResponse> = defineMessage("etcdserverpb.RangeResponse", [
  { number: 1, name: "header", original: "header", kind: "message", type: () => ResponseHeader },
  { number: 2, name: "kvs", original: "kvs", kind: "message", repeated: true, type: () => KeyValue },
  { number: 3, name: "more", original: "more", kind: "bool" },
  { number: 4, name: "count", original: "count", kind: "int64" },
]);

export interface RangeStreamResponse {
  readonly rangeResponse: RangeResponse | undefined;
}
export const RangeStreamResponse: MessageType<RangeStreamResponse> = defineMessage("etcdserverpb.RangeStreamResponse", [
  { number: 1, name: "rangeResponse", original: "range_response", kind: "message", type: () => RangeResponse },
]);

export interface PutRequest {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly lease: bigint;
  readonly prevKv: boolean;
  /** The key keeps its value, or its lease, and must exist. */
  readonly ignoreValue: boolean;
  readonly ignoreLease: boolean;
}
export const PutRequest: MessageType<PutRequest> = defineMessage("etcdserverpb.PutRequest", [
  { number: 1, name: "key", original: "key", kind: "bytes" },
  { number: 2, name: "value", original: "value", kind: "bytes" },
  { number: 3, name: "lease", original: "lease", kind: "id" },
  { number: 4, name: "prevKv", original: "prev_kv", kind: "bool" },
  { number: 5, name: "ignoreValue", original: "ignore_value", kind: "bool" },
  { number: 6, name: "ignoreLease", original: "ignore_lease", kind: "bool" },
]);

export interface PutResponse {
  readonly header: ResponseHeader | undefined;
  readonly prevKv: KeyValue | undefined;
}
export const PutResponse: MessageType<PutResponse> = defineMessage("etcdserverpb.PutResponse", [
  { number: 1, name: "header", original: "header", kind: "message", type: () => ResponseHeader },
  { number: 2, name: "prevKv", original: "prev_kv", kind: "message", type: () => KeyValue },
]);

export interface DeleteRangeRequest {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
  readonly prevKv: boolean;
}
export const DeleteRangeRequest: MessageType<DeleteRangeRequest> = defineMessage("etcdserverpb.DeleteRangeRequest", [
  { number: 1, name: "key", original: "key", kind: "bytes" },
  { number: 2, name: "rangeEnd", original: "range_end", kind: "bytes" },
  { number: 3, name: "prevKv", original: "prev_kv", kind: "bool" },
]);

export interface DeleteRangeResponse {
  readonly header: ResponseHeader | undefined;
  readonly deleted: number;
  readonly prevKvs: readonly KeyValue[];
}
export const DeleteRangeResponse: MessageType<DeleteRangeResponse> = defineMessage("etcdserverpb.DeleteRangeResponse", [
  { number: 1, name: "header", original: "header", kind: "message", type: () => ResponseHeader },
  { number: 2, name: "deleted", original: "deleted", kind: "int64" },
  { number: 3, name: "prevKvs", original: "prev_kvs", kind: "message", repeated: true, type: () => KeyValue },
]);

export interface RequestOp {
  readonly requestRange: RangeRequest | undefined;
  readonly requestPut: PutRequest | undefined;
  readonly requestDeleteRange: DeleteRangeRequest | undefined;
  readonly requestTxn: TxnRequest | undefined;
}
export const RequestOp: MessageType<RequestOp> = defineMessage("etcdserverpb.RequestOp", [
  {
    number: 1,
    name: "requestRange",
    original: "request_range",
    kind: "message",
    oneof: "request",
    type: () => RangeRequest,
  },
  { number: 2, name: "requestPut", original: "request_put", kind: "message", oneof: "request", type: () => PutRequest },
  {
    number: 3,
    name: "requestDeleteRange",
    original: "request_delete_range",
    kind: "message",
    oneof: "request",
    type: () => DeleteRangeRequest,
  },
  { number: 4, name: "requestTxn", original: "request_txn", kind: "message", oneof: "request", type: () => TxnRequest },
]);

export interface ResponseOp {
  readonly responseRange: RangeResponse | undefined;
  readonly responsePut: PutResponse | undefined;
  readonly responseDeleteRange: DeleteRangeResponse | undefined;
  readonly responseTxn: TxnResponse | undefined;
}
export const ResponseOp: MessageType<ResponseOp> = defineMessage("etcdserverpb.ResponseOp", [
  {
    number: 1,
    name: "responseRange",
    original: "response_range",
    kind: "message",
    oneof: "response",
    type: () => RangeResponse,
  },
  {
    number: 2,
    name: "responsePut",
    original: "response_put",
    kind: "message",
    oneof: "response",
    type: () => PutResponse,
  },
  {
    number: 3,
    name: "responseDeleteRange",
    original: "response_delete_range",
    kind: "message",
    oneof: "response",
    type: () => DeleteRangeResponse,
  },
  {
    number: 4,
    name: "responseTxn",
    original: "response_txn",
    kind: "message",
    oneof: "response",
    type: () => TxnResponse,
  },
]);

export interface Compare {
  readonly result: number;
  readonly target: number;
  readonly key: Uint8Array;
  readonly version: number | undefined;
  readonly createRevision: number | undefined;
  readonly modRevision: number | undefined;
  readonly value: Uint8Array | undefined;
  readonly lease: bigint | undefined;
  /** The comparison must hold for every key of the range. */
  readonly rangeEnd: Uint8Array;
}
export const Compare: MessageType<Compare> = defineMessage("etcdserverpb.Compare", [
  { number: 1, name: "result", original: "result", kind: "enum", values: CompareResult },
  { number: 2, name: "target", original: "target", kind: "enum", values: CompareTarget },
  { number: 3, name: "key", original: "key", kind: "bytes" },
  { number: 4, name: "version", original: "version", kind: "int64", oneof: "target_union" },
  { number: 5, name: "createRevision", original: "create_revision", kind: "int64", oneof: "target_union" },
  { number: 6, name: "modRevision", original: "mod_revision", kind: "int64", oneof: "target_union" },
  { number: 7, name: "value", original: "value", kind: "bytes", oneof: "target_union" },
  { number: 8, name: "lease", original: "lease", kind: "id", oneof: "target_union" },
  { number: 64, name: "rangeEnd", original: "range_end", kind: "bytes" },
]);

export interface TxnRequest {
  readonly compare: readonly Compare[];
  /** Carried out when all comparisons hold. */
  readonly success: readonly RequestOp[];
  /** Carried out otherwise. */
  readonly failure: readonly RequestOp[];
}
export const TxnRequest: MessageType<TxnRequest> = defineMessage("etcdserverpb.TxnRequest", [
  { number: 1, name: "compare", original: "compare", kind: "message", repeated: true, type: () => Compare },
  { number: 2, name: "success", original: "success", kind: "message", repeated: true, type: () => RequestOp },
  { number: 3, name: "failure", original: "failure", kind: "message", repeated: true, type: () => RequestOp },
]);

export interface TxnResponse {
  readonly header: ResponseHeader | undefined;
  readonly succeeded: boolean;
  readonly responses: readonly ResponseOp[];
}
export const TxnResponse: MessageType<TxnResponse> = defineMessage("etcdserverpb.TxnResponse", [
  { number: 1, name: "header", original: "header", kind: "message", type: () => ResponseHeader },
  { number: 2, name: "succeeded", original: "succeeded", kind: "bool" },
  { number: 3, name: "responses", original: "responses", kind: "message", repeated: true, type: () => ResponseOp },
]);

export interface CompactionRequest {
  readonly revision: number;
  /** Answered only once the space is free. */
  readonly physical: boolean;
}
export const CompactionRequest: MessageType<CompactionRequest> = defineMessage("etcdserverpb.CompactionRequest", [
  { number: 1, name: "revision", original: "revision", kind: "int64" },
  { number: 2, name: "physical", original: "physical", kind: "bool" },
]);

export interface CompactionResponse {
  readonly header: ResponseHeader | undefined;
}
export const CompactionResponse: MessageType<CompactionResponse> = defineMessage("etcdserverpb.CompactionResponse", [
  { number: 1, name: "header", original: "header", kind: "message", type: () => ResponseHeader },
]);

export interface LeaseGrantRequest {
  /** Seconds. */
  readonly TTL: number;
  /** 0: the server chooses. */
  readonly ID: bigint;
}
export const LeaseGrantRequest: MessageType<LeaseGrantRequest> = defineMessage("etcdserverpb.LeaseGrantRequest", [
  { number: 1, name: "TTL", original: "TTL", kind: "int64" },
  { number: 2, name: "ID", original: "ID", kind: "id" },
]);

export interface LeaseGrantResponse {
  readonly header: ResponseHeader | undefined;
  readonly ID: bigint;
  readonly TTL: number;
  readonly error: string;
}
export const LeaseGrantResponse: MessageType<LeaseGrantResponse> = defineMessage("etcdserverpb.LeaseGrantResponse", [
  { number: 1, name: "header", original: "header", kind: "message", type: () => ResponseHeader },
  { number: 2, name: "ID", original: "ID", kind: "id" },
  { number: 3, name: "TTL", original: "TTL", kind: "int64" },
  { number: 4, name: "error", original: "error", kind: "string" },
]);

export interface LeaseRevokeRequest {
  readonly ID: bigint;
}
export const LeaseRevokeRequest: MessageType<LeaseRevokeRequest> = defineMessage("etcdserverpb.LeaseRevokeRequest", [
  { number: 1, name: "ID", original: "ID", kind: "id" },
]);

export interface LeaseRevokeResponse {
  readonly header: ResponseHeader | undefined;
}
export const LeaseRevokeResponse: MessageType<LeaseRevokeResponse> = defineMessage("etcdserverpb.LeaseRevokeResponse", [
  { number: 1, name: "header", original: "header", kind: "message", type: () => ResponseHeader },
]);

export interface LeaseKeepAliveRequest {
  readonly ID: bigint;
}
export const LeaseKeepAliveRequest: MessageType<LeaseKeepAliveRequest> = defineMessage(
  "etcdserverpb.LeaseKeepAliveRequest",
  [{ number: 1, name: "ID", original: "ID", kind: "id" }],
);

export interface LeaseKeepAliveResponse {
  readonly header: ResponseHeader | undefined;
  readonly ID: bigint;
  /** 0: there is no such lease. */
  readonly TTL: number;
}
export const LeaseKeepAliveResponse: MessageType<LeaseKeepAliveResponse> = defineMessage(
  "etcdserverpb.LeaseKeepAliveResponse",
  [
    { number: 1, name: "header", original: "header", kind: "message", type: () => ResponseHeader },
    { number: 2, name: "ID", original: "ID", kind: "id" },
    { number: 3, name: "TTL", original: "TTL", kind: "int64" },
  ],
);

export interface LeaseTimeToLiveRequest {
  readonly ID: bigint;
  /** Also name the keys that the lease holds. */
  readonly keys: boolean;
}
export const LeaseTimeToLiveRequest: MessageType<LeaseTimeToLiveRequest> = defineMessage(
  "etcdserverpb.LeaseTimeToLiveRequest",
  [
    { number: 1, name: "ID", original: "ID", kind: "id" },
    { number: 2, name: "keys", original: "keys", kind: "bool" },
  ],
);

export interface LeaseTimeToLiveResponse {
  readonly header: ResponseHeader | undefined;
  readonly ID: bigint;
  /** Seconds left; -1: there is no such lease. */
  readonly TTL: number;
  readonly grantedTTL: number;
  readonly keys: readonly Uint8Array[];
}
export const LeaseTimeToLiveResponse: MessageType<LeaseTimeToLiveResponse> = defineMessage(
  "etcdserverpb.LeaseTimeToLiveResponse",
  [
    { number: 1, name: "header", original: "header", kind: "message", type: () => ResponseHeader },
    { number: 2, name: "ID", original: "ID", kind: "id" },
    { number: 3, name: "TTL", original: "TTL", kind: "int64" },
    { number: 4, name: "grantedTTL", original: "grantedTTL", kind: "int64" },
    { number: 5, name: "keys", original: "keys", kind: "bytes", repeated: true },
  ],
);

export type LeaseLeasesRequest = Readonly<Record<never, never>>;
export const LeaseLeasesRequest: MessageType<LeaseLeasesRequest> = defineMessage("etcdserverpb.LeaseLeasesRequest", []);

export interface LeaseStatus {
  readonly ID: bigint;
}
export const LeaseStatus: MessageType<LeaseStatus> = defineMessage("etcdserverpb.LeaseStatus", [
  { number: 1, name: "ID", original: "ID", kind: "id" },
]);

export interface LeaseLeasesResponse {
  readonly header: ResponseHeader | undefined;
  readonly leases: readonly LeaseStatus[];
}
export const LeaseLeasesResponse: MessageType<LeaseLeasesResponse> = defineMessage("etcdserverpb.LeaseLeasesResponse", [
  { number: 1, name: "header", original: "header", kind: "message", type: () => ResponseHeader },
  { number: 2, name: "leases", original: "leases", kind: "message", repeated: true, type: () => LeaseStatus },
]);

export interface AlarmRequest {
  readonly action: number;
  /** 0: of all members. */
  readonly memberID: bigint;
  readonly alarm: number;
}
export const AlarmRequest: MessageType<AlarmRequest> = defineMessage("etcdserverpb.AlarmRequest", [
  { number: 1, name: "action", original: "action", kind: "enum", values: AlarmAction },
  { number: 2, name: "memberID", original: "memberID", kind: "uid" },
  { number: 3, name: "alarm", original: "alarm", kind: "enum", values: AlarmType },
]);

export interface AlarmMember {
  readonly memberID: bigint;
  readonly alarm: number;
}
export const AlarmMember: MessageType<AlarmMember> = defineMessage("etcdserverpb.AlarmMember", [
  { number: 1, name: "memberID", original: "memberID", kind: "uid" },
  { number: 2, name: "alarm", original: "alarm", kind: "enum", values: AlarmType },
]);

export interface AlarmResponse {
  readonly header: ResponseHeader | undefined;
  readonly alarms: readonly AlarmMember[];
}
export const AlarmResponse: MessageType<AlarmResponse> = defineMessage("etcdserverpb.AlarmResponse", [
  { number: 1, name: "header", original: "header", kind: "message", type: () => ResponseHeader },
  { number: 2, name: "alarms", original: "alarms", kind: "message", repeated: true, type: () => AlarmMember },
]);

export type StatusRequest = Readonly<Record<never, never>>;
export const StatusRequest: MessageType<StatusRequest> = defineMessage("etcdserverpb.StatusRequest", []);

export interface DowngradeInfo {
  readonly enabled: boolean;
  readonly targetVersion: string;
}
export const DowngradeInfo: MessageType<DowngradeInfo> = defineMessage("etcdserverpb.DowngradeInfo", [
  { number: 1, name: "enabled", original: "enabled", kind: "bool" },
  { number: 2, name: "targetVersion", original: "targetVersion", kind: "string" },
]);

export interface StatusResponse {
  readonly header: ResponseHeader | undefined;
  readonly version: string;
  /** Bytes taken. */
  readonly dbSize: number;
  /** The leader's id; 0 for none. */
  readonly leader: bigint;
  readonly raftIndex: number;
  readonly raftTerm: number;
  readonly raftAppliedIndex: number;
  readonly errors: readonly string[];
  /** Bytes taken by what can still be read. */
  readonly dbSizeInUse: number;
  readonly isLearner: boolean;
  readonly storageVersion: string;
  readonly dbSizeQuota: number;
  readonly downgradeInfo: DowngradeInfo | undefined;
}
export const StatusResponse: MessageType<StatusResponse> = defineMessage("etcdserverpb.StatusResponse", [
  { number: 1, name: "header", original: "header", kind: "message", type: () => ResponseHeader },
  { number: 2, name: "version", original: "version", kind: "string" },
  { number: 3, name: "dbSize", original: "dbSize", kind: "int64" },
  { number: 4, name: "leader", original: "leader", kind: "uid" },
  { number: 5, name: "raftIndex", original: "raftIndex", kind: "uint64" },
  { number: 6, name: "raftTerm", original: "raftTerm", kind: "uint64" },
  { number: 7, name: "raftAppliedIndex", original: "raftAppliedIndex", kind: "uint64" },
  { number: 8, name: "errors", original: "errors", kind: "string", repeated: true },
  { number: 9, name: "dbSizeInUse", original: "dbSizeInUse", kind: "int64" },
  { number: 10, name: "isLearner", original: "isLearner", kind: "bool" },
  { number: 11, name: "storageVersion", original: "storageVersion", kind: "string" },
  { number: 12, name: "dbSizeQuota", original: "dbSizeQuota", kind: "int64" },
  { number: 13, name: "downgradeInfo", original: "downgradeInfo", kind: "message", type: () => DowngradeInfo },
]);

export type DefragmentRequest = Readonly<Record<never, never>>;
export const DefragmentRequest: MessageType<DefragmentRequest> = defineMessage("etcdserverpb.DefragmentRequest", []);

export interface DefragmentResponse {
  readonly header: ResponseHeader | undefined;
}
export const DefragmentResponse: MessageType<DefragmentResponse> = defineMessage("etcdserverpb.DefragmentResponse", [
  { number: 1, name: "header", original: "header", kind: "message", type: () => ResponseHeader },
]);

export type HashRequest = Readonly<Record<never, never>>;
export const HashRequest: MessageType<HashRequest> = defineMessage("etcdserverpb.HashRequest", []);

export interface HashResponse {
  readonly header: ResponseHeader | undefined;
  readonly hash: number;
}
export const HashResponse: MessageType<HashResponse> = defineMessage("etcdserverpb.HashResponse", [
  { number: 1, name: "header", original: "header", kind: "message", type: () => ResponseHeader },
  { number: 2, name: "hash", original: "hash", kind: "uint32" },
]);

export interface HashKVRequest {
  /** 0: the newest. */
  readonly revision: number;
}
export const HashKVRequest: MessageType<HashKVRequest> = defineMessage("etcdserverpb.HashKVRequest", [
  { number: 1, name: "revision", original: "revision", kind: "int64" },
]);

export interface HashKVResponse {
  readonly header: ResponseHeader | undefined;
  readonly hash: number;
  readonly compactRevision: number;
  readonly hashRevision: number;
}
export const HashKVResponse: MessageType<HashKVResponse> = defineMessage("etcdserverpb.HashKVResponse", [
  { number: 1, name: "header", original: "header", kind: "message", type: () => ResponseHeader },
  { number: 2, name: "hash", original: "hash", kind: "uint32" },
  { number: 3, name: "compactRevision", original: "compact_revision", kind: "int64" },
  { number: 4, name: "hashRevision", original: "hash_revision", kind: "int64" },
]);

export type SnapshotRequest = Readonly<Record<never, never>>;
export const SnapshotRequest: MessageType<SnapshotRequest> = defineMessage("etcdserverpb.SnapshotRequest", []);

export interface SnapshotResponse {
  readonly header: ResponseHeader | undefined;
  readonly remainingBytes: number;
  readonly blob: Uint8Array;
  readonly version: string;
}
export const SnapshotResponse: MessageType<SnapshotResponse> = defineMessage("etcdserverpb.SnapshotResponse", [
  { number: 1, name: "header", original: "header", kind: "message", type: () => ResponseHeader },
  { number: 2, name: "remainingBytes", original: "remaining_bytes", kind: "uint64" },
  { number: 3, name: "blob", original: "blob", kind: "bytes" },
  { number: 4, name: "version", original: "version", kind: "string" },
]);

export interface MoveLeaderRequest {
  readonly targetID: bigint;
}
export const MoveLeaderRequest: MessageType<MoveLeaderRequest> = defineMessage("etcdserverpb.MoveLeaderRequest", [
  { number: 1, name: "targetID", original: "targetID", kind: "uid" },
]);

export interface MoveLeaderResponse {
  readonly header: ResponseHeader | undefined;
}
export const MoveLeaderResponse: MessageType<MoveLeaderResponse> = defineMessage("etcdserverpb.MoveLeaderResponse", [
  { number: 1, name: "header", original: "header", kind: "message", type: () => ResponseHeader },
]);

export interface DowngradeRequest {
  readonly action: number;
  readonly version: string;
}
export const DowngradeRequest: MessageType<DowngradeRequest> = defineMessage("etcdserverpb.DowngradeRequest", [
  { number: 1, name: "action", original: "action", kind: "enum", values: DowngradeAction },
  { number: 2, name: "version", original: "version", kind: "string" },
]);

export interface DowngradeResponse {
  readonly header: ResponseHeader | undefined;
  readonly version: string;
}
export const DowngradeResponse: MessageType<DowngradeResponse> = defineMessage("etcdserverpb.DowngradeResponse", [
  { number: 1, name: "header", original: "header", kind: "message", type: () => ResponseHeader },
  { number: 2, name: "version", original: "version", kind: "string" },
]);

export interface WatchRequest {
  readonly createRequest: WatchCreateRequest | undefined;
  readonly cancelRequest: WatchCancelRequest | undefined;
  readonly progressRequest: WatchProgressRequest | undefined;
}
export const WatchRequest: MessageType<WatchRequest> = defineMessage("etcdserverpb.WatchRequest", [
  {
    number: 1,
    name: "createRequest",
    original: "create_request",
    kind: "message",
    oneof: "request_union",
    type: () => WatchCreateRequest,
  },
  {
    number: 2,
    name: "cancelRequest",
    original: "cancel_request",
    kind: "message",
    oneof: "request_union",
    type: () => WatchCancelRequest,
  },
  {
    number: 3,
    name: "progressRequest",
    original: "progress_request",
    kind: "message",
    oneof: "request_union",
    type: () => WatchProgressRequest,
  },
]);

export interface WatchCreateRequest {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
  /** The first revision wanted; 0: the next one. */
  readonly startRevision: number;
  /** From time to time, say up to which revision all events have been sent. */
  readonly progressNotify: boolean;
  readonly filters: readonly number[];
  readonly prevKv: boolean;
  /** The watch's name on this stream; 0: the server chooses. */
  readonly watchId: bigint;
  /** The events of one revision may come in several answers, when they are too many for one. */
  readonly fragment: boolean;
}
export const WatchCreateRequest: MessageType<WatchCreateRequest> = defineMessage("etcdserverpb.WatchCreateRequest", [
  { number: 1, name: "key", original: "key", kind: "bytes" },
  { number: 2, name: "rangeEnd", original: "range_end", kind: "bytes" },
  { number: 3, name: "startRevision", original: "start_revision", kind: "int64" },
  { number: 4, name: "progressNotify", original: "progress_notify", kind: "bool" },
  { number: 5, name: "filters", original: "filters", kind: "enum", repeated: true, values: FilterType },
  { number: 6, name: "prevKv", original: "prev_kv", kind: "bool" },
  { number: 7, name: "watchId", original: "watch_id", kind: "id" },
  { number: 8, name: "fragment", original: "fragment", kind: "bool" },
]);

export interface WatchCancelRequest {
  readonly watchId: bigint;
}
export const WatchCancelRequest: MessageType<WatchCancelRequest> = defineMessage("etcdserverpb.WatchCancelRequest", [
  { number: 1, name: "watchId", original: "watch_id", kind: "id" },
]);

export type WatchProgressRequest = Readonly<Record<never, never>>;
export const WatchProgressRequest: MessageType<WatchProgressRequest> = defineMessage(
  "etcdserverpb.WatchProgressRequest",
  [],
);

export interface WatchResponse {
  readonly header: ResponseHeader | undefined;
  readonly watchId: bigint;
  readonly created: boolean;
  readonly canceled: boolean;
  /** Why the watch was canceled: what it wants has been compacted; the first revision still there. */
  readonly compactRevision: number;
  readonly cancelReason: string;
  /** More events of the same revision follow. */
  readonly fragment: boolean;
  readonly events: readonly Event[];
}
export const WatchResponse: MessageType<WatchResponse> = defineMessage("etcdserverpb.WatchResponse", [
  { number: 1, name: "header", original: "header", kind: "message", type: () => ResponseHeader },
  { number: 2, name: "watchId", original: "watch_id", kind: "id" },
  { number: 3, name: "created", original: "created", kind: "bool" },
  { number: 4, name: "canceled", original: "canceled", kind: "bool" },
  { number: 5, name: "compactRevision", original: "compact_revision", kind: "int64" },
  { number: 6, name: "cancelReason", original: "cancel_reason", kind: "string" },
  { number: 7, name: "fragment", original: "fragment", kind: "bool" },
  { number: 11, name: "events", original: "events", kind: "message", repeated: true, type: () => Event },
]);

export interface LeaderKey {
  readonly name: Uint8Array;
  readonly key: Uint8Array;
  /** The revision that created the key. */
  readonly rev: number;
  readonly lease: bigint;
}
export const LeaderKey: MessageType<LeaderKey> = defineMessage("v3electionpb.LeaderKey", [
  { number: 1, name: "name", original: "name", kind: "bytes" },
  { number: 2, name: "key", original: "key", kind: "bytes" },
  { number: 3, name: "rev", original: "rev", kind: "int64" },
  { number: 4, name: "lease", original: "lease", kind: "id" },
]);

export interface CampaignRequest {
  readonly name: Uint8Array;
  readonly lease: bigint;
  readonly value: Uint8Array;
}
export const CampaignRequest: MessageType<CampaignRequest> = defineMessage("v3electionpb.CampaignRequest", [
  { number: 1, name: "name", original: "name", kind: "bytes" },
  { number: 2, name: "lease", original: "lease", kind: "id" },
  { number: 3, name: "value", original: "value", kind: "bytes" },
]);

export interface CampaignResponse {
  readonly header: ResponseHeader | undefined;
  readonly leader: LeaderKey | undefined;
}
export const CampaignResponse: MessageType<CampaignResponse> = defineMessage("v3electionpb.CampaignResponse", [
  { number: 1, name: "header", original: "header", kind: "message", type: () => ResponseHeader },
  { number: 2, name: "leader", original: "leader", kind: "message", type: () => LeaderKey },
]);

export interface ProclaimRequest {
  readonly leader: LeaderKey | undefined;
  readonly value: Uint8Array;
}
export const ProclaimRequest: MessageType<ProclaimRequest> = defineMessage("v3electionpb.ProclaimRequest", [
  { number: 1, name: "leader", original: "leader", kind: "message", type: () => LeaderKey },
  { number: 2, name: "value", original: "value", kind: "bytes" },
]);

export interface ProclaimResponse {
  readonly header: ResponseHeader | undefined;
}
export const ProclaimResponse: MessageType<ProclaimResponse> = defineMessage("v3electionpb.ProclaimResponse", [
  { number: 1, name: "header", original: "header", kind: "message", type: () => ResponseHeader },
]);

export interface LeaderRequest {
  readonly name: Uint8Array;
}
export const LeaderRequest: MessageType<LeaderRequest> = defineMessage("v3electionpb.LeaderRequest", [
  { number: 1, name: "name", original: "name", kind: "bytes" },
]);

export interface LeaderResponse {
  readonly header: ResponseHeader | undefined;
  readonly kv: KeyValue | undefined;
}
export const LeaderResponse: MessageType<LeaderResponse> = defineMessage("v3electionpb.LeaderResponse", [
  { number: 1, name: "header", original: "header", kind: "message", type: () => ResponseHeader },
  { number: 2, name: "kv", original: "kv", kind: "message", type: () => KeyValue },
]);

export interface ResignRequest {
  readonly leader: LeaderKey | undefined;
}
export const ResignRequest: MessageType<ResignRequest> = defineMessage("v3electionpb.ResignRequest", [
  { number: 1, name: "leader", original: "leader", kind: "message", type: () => LeaderKey },
]);

export interface ResignResponse {
  readonly header: ResponseHeader | undefined;
}
export const ResignResponse: MessageType<ResignResponse> = defineMessage("v3electionpb.ResignResponse", [
  { number: 1, name: "header", original: "header", kind: "message", type: () => ResponseHeader },
]);

export interface HealthCheckRequest {
  /** Empty: the whole server. */
  readonly service: string;
}
export const HealthCheckRequest: MessageType<HealthCheckRequest> = defineMessage("grpc.health.v1.HealthCheckRequest", [
  { number: 1, name: "service", original: "service", kind: "string" },
]);

export interface HealthCheckResponse {
  readonly status: number;
}
export const HealthCheckResponse: MessageType<HealthCheckResponse> = defineMessage(
  "grpc.health.v1.HealthCheckResponse",
  [{ number: 1, name: "status", original: "status", kind: "enum", values: ServingStatus }],
);

export interface LockRequest {
  readonly name: Uint8Array;
  /** The lock ends with it; 0: the server grants one. */
  readonly lease: bigint;
}
export const LockRequest: MessageType<LockRequest> = defineMessage("v3lockpb.LockRequest", [
  { number: 1, name: "name", original: "name", kind: "bytes" },
  { number: 2, name: "lease", original: "lease", kind: "id" },
]);

export interface LockResponse {
  readonly header: ResponseHeader | undefined;
  /** Exists as long as the caller holds the lock: transactions can compare it, and Unlock takes it. */
  readonly key: Uint8Array;
}
export const LockResponse: MessageType<LockResponse> = defineMessage("v3lockpb.LockResponse", [
  { number: 1, name: "header", original: "header", kind: "message", type: () => ResponseHeader },
  { number: 2, name: "key", original: "key", kind: "bytes" },
]);

export interface UnlockRequest {
  readonly key: Uint8Array;
}
export const UnlockRequest: MessageType<UnlockRequest> = defineMessage("v3lockpb.UnlockRequest", [
  { number: 1, name: "key", original: "key", kind: "bytes" },
]);

export interface UnlockResponse {
  readonly header: ResponseHeader | undefined;
}
export const UnlockResponse: MessageType<UnlockResponse> = defineMessage("v3lockpb.UnlockResponse", [
  { number: 1, name: "header", original: "header", kind: "message", type: () => ResponseHeader },
]);

export interface KeyValue {
  readonly key: Uint8Array;
  /** The store's revision when the key came into being. */
  readonly createRevision: number;
  /** The store's revision when it was last written. */
  readonly modRevision: number;
  /** Writes since it came into being; a deletion sets it back to 0. */
  readonly version: number;
  readonly value: Uint8Array;
  /** The lease that the key ends with; 0 for none. */
  readonly lease: bigint;
}
export const KeyValue: MessageType<KeyValue> = defineMessage("mvccpb.KeyValue", [
  { number: 1, name: "key", original: "key", kind: "bytes" },
  { number: 2, name: "createRevision", original: "create_revision", kind: "int64" },
  { number: 3, name: "modRevision", original: "mod_revision", kind: "int64" },
  { number: 4, name: "version", original: "version", kind: "int64" },
  { number: 5, name: "value", original: "value", kind: "bytes" },
  { number: 6, name: "lease", original: "lease", kind: "id" },
]);

export interface Event {
  readonly type: number;
  /** Of a deletion: the key, and the revision of the deletion as mod_revision. */
  readonly kv: KeyValue | undefined;
  readonly prevKv: KeyValue | undefined;
}
export const Event: MessageType<Event> = defineMessage("mvccpb.Event", [
  { number: 1, name: "type", original: "type", kind: "enum", values: EventType },
  { number: 2, name: "kv", original: "kv", kind: "message", type: () => KeyValue },
  { number: 3, name: "prevKv", original: "prev_kv", kind: "message", type: () => KeyValue },
]);

export interface UserAddOptions {
  /** The user is known by a certificate alone. */
  readonly noPassword: boolean;
}
export const UserAddOptions: MessageType<UserAddOptions> = defineMessage("authpb.UserAddOptions", [
  { number: 1, name: "noPassword", original: "no_password", kind: "bool" },
]);

export interface Permission {
  readonly permType: number;
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
}
export const Permission: MessageType<Permission> = defineMessage("authpb.Permission", [
  { number: 1, name: "permType", original: "permType", kind: "enum", values: PermissionType },
  { number: 2, name: "key", original: "key", kind: "bytes" },
  { number: 3, name: "rangeEnd", original: "range_end", kind: "bytes" },
]);

export const AuthService = {
  name: "etcdserverpb.Auth",
  methods: {
    AuthEnable: {
      request: AuthEnableRequest,
      response: AuthEnableResponse,
      requestStream: false,
      responseStream: false,
    },
    AuthDisable: {
      request: AuthDisableRequest,
      response: AuthDisableResponse,
      requestStream: false,
      responseStream: false,
    },
    AuthStatus: {
      request: AuthStatusRequest,
      response: AuthStatusResponse,
      requestStream: false,
      responseStream: false,
    },
    Authenticate: {
      request: AuthenticateRequest,
      response: AuthenticateResponse,
      requestStream: false,
      responseStream: false,
    },
    UserAdd: {
      request: AuthUserAddRequest,
      response: AuthUserAddResponse,
      requestStream: false,
      responseStream: false,
    },
    UserGet: {
      request: AuthUserGetRequest,
      response: AuthUserGetResponse,
      requestStream: false,
      responseStream: false,
    },
    UserList: {
      request: AuthUserListRequest,
      response: AuthUserListResponse,
      requestStream: false,
      responseStream: false,
    },
    UserDelete: {
      request: AuthUserDeleteRequest,
      response: AuthUserDeleteResponse,
      requestStream: false,
      responseStream: false,
    },
    UserChangePassword: {
      request: AuthUserChangePasswordRequest,
      response: AuthUserChangePasswordResponse,
      requestStream: false,
      responseStream: false,
    },
    UserGrantRole: {
      request: AuthUserGrantRoleRequest,
      response: AuthUserGrantRoleResponse,
      requestStream: false,
      responseStream: false,
    },
    UserRevokeRole: {
      request: AuthUserRevokeRoleRequest,
      response: AuthUserRevokeRoleResponse,
      requestStream: false,
      responseStream: false,
    },
    RoleAdd: {
      request: AuthRoleAddRequest,
      response: AuthRoleAddResponse,
      requestStream: false,
      responseStream: false,
    },
    RoleGet: {
      request: AuthRoleGetRequest,
      response: AuthRoleGetResponse,
      requestStream: false,
      responseStream: false,
    },
    RoleList: {
      request: AuthRoleListRequest,
      response: AuthRoleListResponse,
      requestStream: false,
      responseStream: false,
    },
    RoleDelete: {
      request: AuthRoleDeleteRequest,
      response: AuthRoleDeleteResponse,
      requestStream: false,
      responseStream: false,
    },
    RoleGrantPermission: {
      request: AuthRoleGrantPermissionRequest,
      response: AuthRoleGrantPermissionResponse,
      requestStream: false,
      responseStream: false,
    },
    RoleRevokePermission: {
      request: AuthRoleRevokePermissionRequest,
      response: AuthRoleRevokePermissionResponse,
      requestStream: false,
      responseStream: false,
    },
  },
} as const;

export const ClusterService = {
  name: "etcdserverpb.Cluster",
  methods: {
    MemberAdd: { request: MemberAddRequest, response: MemberAddResponse, requestStream: false, responseStream: false },
    MemberRemove: {
      request: MemberRemoveRequest,
      response: MemberRemoveResponse,
      requestStream: false,
      responseStream: false,
    },
    MemberUpdate: {
      request: MemberUpdateRequest,
      response: MemberUpdateResponse,
      requestStream: false,
      responseStream: false,
    },
    MemberList: {
      request: MemberListRequest,
      response: MemberListResponse,
      requestStream: false,
      responseStream: false,
    },
    MemberPromote: {
      request: MemberPromoteRequest,
      response: MemberPromoteResponse,
      requestStream: false,
      responseStream: false,
    },
  },
} as const;

export const KVService = {
  name: "etcdserverpb.KV",
  methods: {
    Range: { request: RangeRequest, response: RangeResponse, requestStream: false, responseStream: false },
    RangeStream: { request: RangeRequest, response: RangeStreamResponse, requestStream: false, responseStream: true },
    Put: { request: PutRequest, response: PutResponse, requestStream: false, responseStream: false },
    DeleteRange: {
      request: DeleteRangeRequest,
      response: DeleteRangeResponse,
      requestStream: false,
      responseStream: false,
    },
    Txn: { request: TxnRequest, response: TxnResponse, requestStream: false, responseStream: false },
    Compact: { request: CompactionRequest, response: CompactionResponse, requestStream: false, responseStream: false },
  },
} as const;

export const LeaseService = {
  name: "etcdserverpb.Lease",
  methods: {
    LeaseGrant: {
      request: LeaseGrantRequest,
      response: LeaseGrantResponse,
      requestStream: false,
      responseStream: false,
    },
    LeaseRevoke: {
      request: LeaseRevokeRequest,
      response: LeaseRevokeResponse,
      requestStream: false,
      responseStream: false,
    },
    LeaseKeepAlive: {
      request: LeaseKeepAliveRequest,
      response: LeaseKeepAliveResponse,
      requestStream: true,
      responseStream: true,
    },
    LeaseTimeToLive: {
      request: LeaseTimeToLiveRequest,
      response: LeaseTimeToLiveResponse,
      requestStream: false,
      responseStream: false,
    },
    LeaseLeases: {
      request: LeaseLeasesRequest,
      response: LeaseLeasesResponse,
      requestStream: false,
      responseStream: false,
    },
  },
} as const;

export const MaintenanceService = {
  name: "etcdserverpb.Maintenance",
  methods: {
    Alarm: { request: AlarmRequest, response: AlarmResponse, requestStream: false, responseStream: false },
    Status: { request: StatusRequest, response: StatusResponse, requestStream: false, responseStream: false },
    Defragment: {
      request: DefragmentRequest,
      response: DefragmentResponse,
      requestStream: false,
      responseStream: false,
    },
    Hash: { request: HashRequest, response: HashResponse, requestStream: false, responseStream: false },
    HashKV: { request: HashKVRequest, response: HashKVResponse, requestStream: false, responseStream: false },
    Snapshot: { request: SnapshotRequest, response: SnapshotResponse, requestStream: false, responseStream: true },
    MoveLeader: {
      request: MoveLeaderRequest,
      response: MoveLeaderResponse,
      requestStream: false,
      responseStream: false,
    },
    Downgrade: { request: DowngradeRequest, response: DowngradeResponse, requestStream: false, responseStream: false },
  },
} as const;

export const WatchService = {
  name: "etcdserverpb.Watch",
  methods: {
    Watch: { request: WatchRequest, response: WatchResponse, requestStream: true, responseStream: true },
  },
} as const;

export const ElectionService = {
  name: "v3electionpb.Election",
  methods: {
    Campaign: { request: CampaignRequest, response: CampaignResponse, requestStream: false, responseStream: false },
    Proclaim: { request: ProclaimRequest, response: ProclaimResponse, requestStream: false, responseStream: false },
    Leader: { request: LeaderRequest, response: LeaderResponse, requestStream: false, responseStream: false },
    Observe: { request: LeaderRequest, response: LeaderResponse, requestStream: false, responseStream: true },
    Resign: { request: ResignRequest, response: ResignResponse, requestStream: false, responseStream: false },
  },
} as const;

export const HealthService = {
  name: "grpc.health.v1.Health",
  methods: {
    Check: { request: HealthCheckRequest, response: HealthCheckResponse, requestStream: false, responseStream: false },
    Watch: { request: HealthCheckRequest, response: HealthCheckResponse, requestStream: false, responseStream: true },
  },
} as const;

export const LockService = {
  name: "v3lockpb.Lock",
  methods: {
    Lock: { request: LockRequest, response: LockResponse, requestStream: false, responseStream: false },
    Unlock: { request: UnlockRequest, response: UnlockResponse, requestStream: false, responseStream: false },
  },
} as const;
