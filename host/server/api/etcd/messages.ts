/** The services and enums of etcd's API under short names. `npm run generate` makes generated/ from proto/. */

export { Auth as AuthService } from "./generated/auth_pb.js";
export type * from "./generated/cluster_pb.js";
export { Cluster as ClusterService } from "./generated/cluster_pb.js";
export type * from "./generated/election_pb.js";
export { Election as ElectionService } from "./generated/election_pb.js";
export type * from "./generated/header_pb.js";
export { Health as HealthService, HealthCheckResponse_ServingStatus as ServingStatus } from "./generated/health_pb.js";
export type * from "./generated/kv_pb.js";
export {
  Compare_CompareResult as CompareResult,
  Compare_CompareTarget as CompareTarget,
  KV as KVService,
  RangeRequest_SortOrder as SortOrder,
  RangeRequest_SortTarget as SortTarget,
} from "./generated/kv_pb.js";
export { Lease as LeaseService } from "./generated/lease_pb.js";
export { Lock as LockService } from "./generated/lock_pb.js";
export type * from "./generated/maintenance_pb.js";
export {
  AlarmRequest_AlarmAction as AlarmAction,
  AlarmType,
  DowngradeRequest_DowngradeAction as DowngradeAction,
  Maintenance as MaintenanceService,
} from "./generated/maintenance_pb.js";
export type * from "./generated/mvcc_pb.js";
export { Event_EventType as EventType } from "./generated/mvcc_pb.js";
export type * from "./generated/permission_pb.js";
export { Permission_Type as PermissionType } from "./generated/permission_pb.js";
export type * from "./generated/watch_pb.js";
export { Watch as WatchService, WatchCreateRequest_FilterType as FilterType } from "./generated/watch_pb.js";
