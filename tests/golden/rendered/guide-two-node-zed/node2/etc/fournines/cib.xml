<cib validate-with="pacemaker-3.9" admin_epoch="0" epoch="0" num_updates="0">
  <configuration>
    <crm_config>
      <cluster_property_set id="cib-bootstrap-options">
        <nvpair id="cib-bootstrap-options-stonith-enabled" name="stonith-enabled" value="true"/>
        <nvpair id="cib-bootstrap-options-no-quorum-policy" name="no-quorum-policy" value="stop"/>
        <nvpair id="cib-bootstrap-options-stonith-timeout" name="stonith-timeout" value="120s"/>
        <nvpair id="cib-bootstrap-options-stonith-max-attempts" name="stonith-max-attempts" value="INFINITY"/>
        <nvpair id="cib-bootstrap-options-dc-deadtime" name="dc-deadtime" value="10s"/>
        <nvpair id="cib-bootstrap-options-transition-delay" name="transition-delay" value="100ms"/>
        <nvpair id="cib-bootstrap-options-cluster-recheck-interval" name="cluster-recheck-interval" value="900s"/>
        <nvpair id="cib-bootstrap-options-load-threshold" name="load-threshold" value="1000%"/>
        <nvpair id="cib-bootstrap-options-start-failure-is-fatal" name="start-failure-is-fatal" value="false"/>
        <nvpair id="cib-bootstrap-options-pe-error-series-max" name="pe-error-series-max" value="4000"/>
        <nvpair id="cib-bootstrap-options-pe-warn-series-max" name="pe-warn-series-max" value="5000"/>
        <nvpair id="cib-bootstrap-options-pe-input-series-max" name="pe-input-series-max" value="4000"/>
      </cluster_property_set>
    </crm_config>
    <nodes/>
    <resources>
      <clone id="cl_reach">
        <primitive id="p_reach" class="ocf" provider="openstack" type="reach">
          <instance_attributes id="p_reach-instance_attributes">
            <nvpair id="p_reach-instance_attributes-host_list" name="host_list" value="192.168.42.82 192.168.42.87 192.168.42.1"/>
            <nvpair id="p_reach-instance_attributes-name" name="name" value="reached-members"/>
            <nvpair id="p_reach-instance_attributes-enough" name="enough" value="2"/>
            <nvpair id="p_reach-instance_attributes-timeout" name="timeout" value="3"/>
            <nvpair id="p_reach-instance_attributes-dampen" name="dampen" value="12"/>
          </instance_attributes>
          <operations>
            <op id="p_reach-start-0s" name="start" interval="0s" timeout="60s"/>
            <op id="p_reach-stop-0s" name="stop" interval="0s" timeout="60s"/>
            <op id="p_reach-monitor-6s" name="monitor" interval="6s" timeout="60s"/>
          </operations>
        </primitive>
      </clone>
      <clone id="ms_drbd_mysql">
        <primitive id="p_drbd_mysql" class="ocf" provider="linbit" type="drbd">
          <instance_attributes id="p_drbd_mysql-instance_attributes">
            <nvpair id="p_drbd_mysql-instance_attributes-drbd_resource" name="drbd_resource" value="mysql"/>
            <nvpair id="p_drbd_mysql-instance_attributes-adjust_master_score" name="adjust_master_score" value="0 10 10000 10000"/>
            <nvpair id="p_drbd_mysql-instance_attributes-ignore_missing_notifications" name="ignore_missing_notifications" value="true"/>
          </instance_attributes>
          <operations>
            <op id="p_drbd_mysql-start-0s" name="start" interval="0s" timeout="240s"/>
            <op id="p_drbd_mysql-promote-0s" name="promote" interval="0s" timeout="90s"/>
            <op id="p_drbd_mysql-demote-0s" name="demote" interval="0s" timeout="90s"/>
            <op id="p_drbd_mysql-notify-0s" name="notify" interval="0s" timeout="90s"/>
            <op id="p_drbd_mysql-stop-0s" name="stop" interval="0s" timeout="100s"/>
            <op id="p_drbd_mysql-monitor-30s-Promoted" name="monitor" interval="30s" timeout="60s" role="Promoted"/>
            <op id="p_drbd_mysql-monitor-31s-Unpromoted" name="monitor" interval="31s" timeout="60s" role="Unpromoted"/>
          </operations>
        </primitive>
        <meta_attributes id="ms_drbd_mysql-meta_attributes">
          <nvpair id="ms_drbd_mysql-meta_attributes-promotable" name="promotable" value="true"/>
          <nvpair id="ms_drbd_mysql-meta_attributes-promoted-max" name="promoted-max" value="1"/>
          <nvpair id="ms_drbd_mysql-meta_attributes-promoted-node-max" name="promoted-node-max" value="1"/>
          <nvpair id="ms_drbd_mysql-meta_attributes-clone-max" name="clone-max" value="2"/>
          <nvpair id="ms_drbd_mysql-meta_attributes-clone-node-max" name="clone-node-max" value="1"/>
          <nvpair id="ms_drbd_mysql-meta_attributes-notify" name="notify" value="false"/>
          <nvpair id="ms_drbd_mysql-meta_attributes-interleave" name="interleave" value="true"/>
        </meta_attributes>
      </clone>
      <clone id="ms_drbd_rabbitmq">
        <primitive id="p_drbd_rabbitmq" class="ocf" provider="linbit" type="drbd">
          <instance_attributes id="p_drbd_rabbitmq-instance_attributes">
            <nvpair id="p_drbd_rabbitmq-instance_attributes-drbd_resource" name="drbd_resource" value="rabbitmq"/>
            <nvpair id="p_drbd_rabbitmq-instance_attributes-adjust_master_score" name="adjust_master_score" value="0 10 10000 10000"/>
            <nvpair id="p_drbd_rabbitmq-instance_attributes-ignore_missing_notifications" name="ignore_missing_notifications" value="true"/>
          </instance_attributes>
          <operations>
            <op id="p_drbd_rabbitmq-start-0s" name="start" interval="0s" timeout="240s"/>
            <op id="p_drbd_rabbitmq-promote-0s" name="promote" interval="0s" timeout="90s"/>
            <op id="p_drbd_rabbitmq-demote-0s" name="demote" interval="0s" timeout="90s"/>
            <op id="p_drbd_rabbitmq-notify-0s" name="notify" interval="0s" timeout="90s"/>
            <op id="p_drbd_rabbitmq-stop-0s" name="stop" interval="0s" timeout="100s"/>
            <op id="p_drbd_rabbitmq-monitor-30s-Promoted" name="monitor" interval="30s" timeout="60s" role="Promoted"/>
            <op id="p_drbd_rabbitmq-monitor-31s-Unpromoted" name="monitor" interval="31s" timeout="60s" role="Unpromoted"/>
          </operations>
        </primitive>
        <meta_attributes id="ms_drbd_rabbitmq-meta_attributes">
          <nvpair id="ms_drbd_rabbitmq-meta_attributes-promotable" name="promotable" value="true"/>
          <nvpair id="ms_drbd_rabbitmq-meta_attributes-promoted-max" name="promoted-max" value="1"/>
          <nvpair id="ms_drbd_rabbitmq-meta_attributes-promoted-node-max" name="promoted-node-max" value="1"/>
          <nvpair id="ms_drbd_rabbitmq-meta_attributes-clone-max" name="clone-max" value="2"/>
          <nvpair id="ms_drbd_rabbitmq-meta_attributes-clone-node-max" name="clone-node-max" value="1"/>
          <nvpair id="ms_drbd_rabbitmq-meta_attributes-notify" name="notify" value="false"/>
          <nvpair id="ms_drbd_rabbitmq-meta_attributes-interleave" name="interleave" value="true"/>
        </meta_attributes>
      </clone>
      <group id="g_mysql">
        <primitive id="p_ip_mysql" class="ocf" provider="heartbeat" type="IPaddr2">
          <instance_attributes id="p_ip_mysql-instance_attributes">
            <nvpair id="p_ip_mysql-instance_attributes-ip" name="ip" value="192.168.42.101"/>
            <nvpair id="p_ip_mysql-instance_attributes-cidr_netmask" name="cidr_netmask" value="24"/>
          </instance_attributes>
          <operations>
            <op id="p_ip_mysql-start-0s" name="start" interval="0s" timeout="60s"/>
            <op id="p_ip_mysql-stop-0s" name="stop" interval="0s" timeout="60s"/>
            <op id="p_ip_mysql-monitor-30s" name="monitor" interval="30s" timeout="60s"/>
          </operations>
        </primitive>
        <primitive id="p_fs_mysql" class="ocf" provider="heartbeat" type="Filesystem">
          <instance_attributes id="p_fs_mysql-instance_attributes">
            <nvpair id="p_fs_mysql-instance_attributes-device" name="device" value="/dev/drbd0"/>
            <nvpair id="p_fs_mysql-instance_attributes-directory" name="directory" value="/var/lib/mysql"/>
            <nvpair id="p_fs_mysql-instance_attributes-fstype" name="fstype" value="xfs"/>
            <nvpair id="p_fs_mysql-instance_attributes-options" name="options" value="relatime"/>
          </instance_attributes>
          <operations>
            <op id="p_fs_mysql-start-0s" name="start" interval="0s" timeout="60s"/>
            <op id="p_fs_mysql-stop-0s" name="stop" interval="0s" timeout="60s"/>
            <op id="p_fs_mysql-monitor-60s" name="monitor" interval="60s" timeout="60s"/>
          </operations>
        </primitive>
        <primitive id="p_mysql" class="ocf" provider="openstack" type="mariadb">
          <operations>
            <op id="p_mysql-start-0s" name="start" interval="0s" timeout="300s"/>
            <op id="p_mysql-stop-0s" name="stop" interval="0s" timeout="180s"/>
            <op id="p_mysql-monitor-6s" name="monitor" interval="6s" timeout="60s">
              <instance_attributes id="p_mysql-monitor-6s-instance_attributes">
                <nvpair id="p_mysql-monitor-6s-instance_attributes-directory" name="directory" value="/var/lib/mysql"/>
                <nvpair id="p_mysql-monitor-6s-instance_attributes-write_within" name="write_within" value="6"/>
              </instance_attributes>
            </op>
          </operations>
        </primitive>
        <meta_attributes id="g_mysql-meta_attributes">
          <nvpair id="g_mysql-meta_attributes-priority" name="priority" value="1"/>
        </meta_attributes>
      </group>
      <group id="g_rabbitmq">
        <primitive id="p_ip_rabbitmq" class="ocf" provider="heartbeat" type="IPaddr2">
          <instance_attributes id="p_ip_rabbitmq-instance_attributes">
            <nvpair id="p_ip_rabbitmq-instance_attributes-ip" name="ip" value="192.168.42.100"/>
            <nvpair id="p_ip_rabbitmq-instance_attributes-cidr_netmask" name="cidr_netmask" value="24"/>
          </instance_attributes>
          <operations>
            <op id="p_ip_rabbitmq-start-0s" name="start" interval="0s" timeout="60s"/>
            <op id="p_ip_rabbitmq-stop-0s" name="stop" interval="0s" timeout="60s"/>
            <op id="p_ip_rabbitmq-monitor-30s" name="monitor" interval="30s" timeout="60s"/>
          </operations>
        </primitive>
        <primitive id="p_fs_rabbitmq" class="ocf" provider="heartbeat" type="Filesystem">
          <instance_attributes id="p_fs_rabbitmq-instance_attributes">
            <nvpair id="p_fs_rabbitmq-instance_attributes-device" name="device" value="/dev/drbd1"/>
            <nvpair id="p_fs_rabbitmq-instance_attributes-directory" name="directory" value="/var/lib/rabbitmq/mnesia"/>
            <nvpair id="p_fs_rabbitmq-instance_attributes-fstype" name="fstype" value="xfs"/>
            <nvpair id="p_fs_rabbitmq-instance_attributes-options" name="options" value="relatime"/>
          </instance_attributes>
          <operations>
            <op id="p_fs_rabbitmq-start-0s" name="start" interval="0s" timeout="60s"/>
            <op id="p_fs_rabbitmq-stop-0s" name="stop" interval="0s" timeout="60s"/>
            <op id="p_fs_rabbitmq-monitor-60s" name="monitor" interval="60s" timeout="60s"/>
          </operations>
        </primitive>
        <primitive id="p_rabbitmq" class="ocf" provider="openstack" type="rabbitmq">
          <instance_attributes id="p_rabbitmq-instance_attributes">
            <nvpair id="p_rabbitmq-instance_attributes-address" name="address" value="192.168.42.100"/>
            <nvpair id="p_rabbitmq-instance_attributes-port" name="port" value="5672"/>
          </instance_attributes>
          <operations>
            <op id="p_rabbitmq-start-0s" name="start" interval="0s" timeout="300s"/>
            <op id="p_rabbitmq-stop-0s" name="stop" interval="0s" timeout="180s"/>
            <op id="p_rabbitmq-monitor-6s" name="monitor" interval="6s" timeout="60s">
              <instance_attributes id="p_rabbitmq-monitor-6s-instance_attributes">
                <nvpair id="p_rabbitmq-monitor-6s-instance_attributes-directory" name="directory" value="/var/lib/rabbitmq/mnesia"/>
                <nvpair id="p_rabbitmq-monitor-6s-instance_attributes-write_within" name="write_within" value="6"/>
              </instance_attributes>
            </op>
          </operations>
        </primitive>
      </group>
      <primitive id="fence_node1_1" class="stonith" type="fence_redfish">
        <instance_attributes id="fence_node1_1-instance_attributes">
          <nvpair id="fence_node1_1-instance_attributes-ip" name="ip" value="192.168.42.254"/>
          <nvpair id="fence_node1_1-instance_attributes-username" name="username" value="fournines"/>
          <nvpair id="fence_node1_1-instance_attributes-ssl_secure" name="ssl_secure" value="1"/>
          <nvpair id="fence_node1_1-instance_attributes-systems_uri" name="systems_uri" value="/redfish/v1/Systems/node1"/>
          <nvpair id="fence_node1_1-instance_attributes-password_script" name="password_script" value="cat /etc/fournines/fencing/lab.switches"/>
          <nvpair id="fence_node1_1-instance_attributes-pcmk_host_list" name="pcmk_host_list" value="node1"/>
          <nvpair id="fence_node1_1-instance_attributes-pcmk_host_check" name="pcmk_host_check" value="static-list"/>
          <nvpair id="fence_node1_1-instance_attributes-pcmk_reboot_timeout" name="pcmk_reboot_timeout" value="60s"/>
          <nvpair id="fence_node1_1-instance_attributes-pcmk_off_timeout" name="pcmk_off_timeout" value="60s"/>
          <nvpair id="fence_node1_1-instance_attributes-pcmk_delay_base" name="pcmk_delay_base" value="node1:2s"/>
        </instance_attributes>
        <operations>
          <op id="fence_node1_1-start-0s" name="start" interval="0s" timeout="60s"/>
          <op id="fence_node1_1-monitor-60s" name="monitor" interval="60s" timeout="60s"/>
        </operations>
        <meta_attributes id="fence_node1_1-meta_attributes">
          <nvpair id="fence_node1_1-meta_attributes-priority" name="priority" value="2"/>
          <nvpair id="fence_node1_1-meta_attributes-failure-timeout" name="failure-timeout" value="120s"/>
        </meta_attributes>
      </primitive>
      <primitive id="fence_node2_1" class="stonith" type="fence_redfish">
        <instance_attributes id="fence_node2_1-instance_attributes">
          <nvpair id="fence_node2_1-instance_attributes-ip" name="ip" value="192.168.42.254"/>
          <nvpair id="fence_node2_1-instance_attributes-username" name="username" value="fournines"/>
          <nvpair id="fence_node2_1-instance_attributes-ssl_secure" name="ssl_secure" value="1"/>
          <nvpair id="fence_node2_1-instance_attributes-systems_uri" name="systems_uri" value="/redfish/v1/Systems/node2"/>
          <nvpair id="fence_node2_1-instance_attributes-password_script" name="password_script" value="cat /etc/fournines/fencing/lab.switches"/>
          <nvpair id="fence_node2_1-instance_attributes-pcmk_host_list" name="pcmk_host_list" value="node2"/>
          <nvpair id="fence_node2_1-instance_attributes-pcmk_host_check" name="pcmk_host_check" value="static-list"/>
          <nvpair id="fence_node2_1-instance_attributes-pcmk_reboot_timeout" name="pcmk_reboot_timeout" value="60s"/>
          <nvpair id="fence_node2_1-instance_attributes-pcmk_off_timeout" name="pcmk_off_timeout" value="60s"/>
        </instance_attributes>
        <operations>
          <op id="fence_node2_1-start-0s" name="start" interval="0s" timeout="60s"/>
          <op id="fence_node2_1-monitor-60s" name="monitor" interval="60s" timeout="60s"/>
        </operations>
        <meta_attributes id="fence_node2_1-meta_attributes">
          <nvpair id="fence_node2_1-meta_attributes-priority" name="priority" value="2"/>
          <nvpair id="fence_node2_1-meta_attributes-failure-timeout" name="failure-timeout" value="120s"/>
        </meta_attributes>
      </primitive>
    </resources>
    <constraints>
      <rsc_location id="l_fence_node1_1" rsc="fence_node1_1" node="node1" score="-INFINITY"/>
      <rsc_location id="l_fence_node2_1" rsc="fence_node2_1" node="node2" score="-INFINITY"/>
      <rsc_location id="l_g_mysql_where_members_are_reached" rsc="g_mysql">
        <rule id="l_g_mysql_where_members_are_reached-rule" score="10000">
          <expression id="l_g_mysql_where_members_are_reached-expression" attribute="reached-members" operation="gte" value="2" type="integer"/>
        </rule>
      </rsc_location>
      <rsc_location id="l_g_rabbitmq_where_members_are_reached" rsc="g_rabbitmq">
        <rule id="l_g_rabbitmq_where_members_are_reached-rule" score="10000">
          <expression id="l_g_rabbitmq_where_members_are_reached-expression" attribute="reached-members" operation="gte" value="2" type="integer"/>
        </rule>
      </rsc_location>
      <rsc_colocation id="c_mysql_on_drbd" rsc="g_mysql" with-rsc="ms_drbd_mysql" with-rsc-role="Promoted" score="INFINITY"/>
      <rsc_colocation id="c_rabbitmq_on_drbd" rsc="g_rabbitmq" with-rsc="ms_drbd_rabbitmq" with-rsc-role="Promoted" score="INFINITY"/>
      <rsc_order id="o_drbd_before_mysql" first="ms_drbd_mysql" first-action="promote" then="g_mysql" then-action="start" kind="Mandatory"/>
      <rsc_order id="o_drbd_before_rabbitmq" first="ms_drbd_rabbitmq" first-action="promote" then="g_rabbitmq" then-action="start" kind="Mandatory"/>
    </constraints>
    <fencing-topology>
      <fencing-level id="fl_node1_1" target="node1" index="1" devices="fence_node1_1"/>
      <fencing-level id="fl_node2_1" target="node2" index="1" devices="fence_node2_1"/>
    </fencing-topology>
    <rsc_defaults>
      <meta_attributes id="rsc-options">
        <nvpair id="rsc-options-resource-stickiness" name="resource-stickiness" value="100"/>
        <nvpair id="rsc-options-migration-threshold" name="migration-threshold" value="3"/>
        <nvpair id="rsc-options-failure-timeout" name="failure-timeout" value="600s"/>
      </meta_attributes>
    </rsc_defaults>
    <op_defaults>
      <meta_attributes id="op-options">
        <nvpair id="op-options-timeout" name="timeout" value="60s"/>
      </meta_attributes>
    </op_defaults>
  </configuration>
  <status/>
</cib>
