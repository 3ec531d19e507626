// Settings whose value is a list with a syntax of its own.
#pragma once

#include <expected>

#include "server/platform/config/setting_table.h"

namespace server {

using Addresses = std::vector<std::string>;
template <Addresses Settings::*kField>
SpecialKind BindValue();               // bind [-]address ...
SpecialKind SaveValue();               // save seconds changes ..., or save ""
SpecialKind OutputBufferLimitValue();  // client-output-buffer-limit class hard soft seconds ...
SpecialKind SeedsValue();              // seeds host:port,host:port,...
SpecialKind JoinValue();               // cluster-join host:port,...
SpecialKind SecretsValue();            // cluster-secret new,old
SpecialKind PartitionsValue();         // partitions auto, or a number
SpecialKind DnsServersValue();         // discovery-dns-servers address:port,...
SpecialKind ProxiesValue();            // proxy-protocol-from address[/bits] ...
SpecialKind UsersValue();              // user name rule ...
SpecialKind ModulesValue();            // loadmodule path, for a module that is built in
SpecialKind TlsProtocolsValue();       // tls-protocols TLSv1.2 TLSv1.3
SpecialKind PercentilesValue();        // latency-tracking-info-percentiles 50 99 ...
SpecialKind UnixSocketPermValue();     // unixsocketperm, an octal number
SpecialKind ReplicaOfValue();          // replicaof no one

// Accepts names and addresses. They appear in INFO, the log and the configuration file.
bool IsHostName(std::string_view text);
std::expected<MasterAddress, std::string> ParseMasterAddress(std::string_view host,
                                                             std::string_view port);

}  // namespace server
