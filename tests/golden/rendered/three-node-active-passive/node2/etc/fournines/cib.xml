<cib validate-with="pacemaker-3.9" admin_epoch="0" epoch="0" num_updates="0">
  <configuration>
    <crm_config>
      <cluster_property_set id="cib-bootstrap-options">
        <nvpair id="cib-bootstrap-options-stonith-enabled" name="stonith-enabled" value="true"/>
        <nvpair id="cib-bootstrap-options-no-quorum-policy" name="no-quorum-policy" value="stop"/>
        <nvpair id="cib-bootstrap-options-stonith-timeout" name="stonith-timeout" value="80s"/>
        <nvpair id="cib-bootstrap-options-stonith-max-attempts" name="stonith-max-attempts" value="INFINITY"/>
        <nvpair id="cib-bootstrap-options-dc-deadtime" name="dc-deadtime" value="6s"/>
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
            <nvpair id="p_reach-instance_attributes-host_list" name="host_list" value="192.168.42.81 192.168.42.82 192.168.42.83"/>
            <nvpair id="p_reach-instance_attributes-name" name="name" value="reached-members"/>
            <nvpair id="p_reach-instance_attributes-enough" name="enough" value="2"/>
            <nvpair id="p_reach-instance_attributes-timeout" name="timeout" value="2"/>
            <nvpair id="p_reach-instance_attributes-dampen" name="dampen" value="8"/>
          </instance_attributes>
          <operations>
            <op id="p_reach-start-0s" name="start" interval="0s" timeout="60s"/>
            <op id="p_reach-stop-0s" name="stop" interval="0s" timeout="60s"/>
            <op id="p_reach-monitor-4s" name="monitor" interval="4s" timeout="60s"/>
          </operations>
        </primitive>
      </clone>
      <primitive id="fence_node1_1" class="stonith" type="fence_redfish">
        <instance_attributes id="fence_node1_1-instance_attributes">
          <nvpair id="fence_node1_1-instance_attributes-ip" name="ip" value="192.168.42.254"/>
          <nvpair id="fence_node1_1-instance_attributes-username" name="username" value="fournines"/>
          <nvpair id="fence_node1_1-instance_attributes-ssl_secure" name="ssl_secure" value="1"/>
          <nvpair id="fence_node1_1-instance_attributes-systems_uri" name="systems_uri" value="/redfish/v1/Systems/node1"/>
          <nvpair id="fence_node1_1-instance_attributes-password_script" name="password_script" value="cat /etc/fournines/fencing/lab.switches"/>
          <nvpair id="fence_node1_1-instance_attributes-pcmk_host_list" name="pcmk_host_list" value="node1"/>
          <nvpair id="fence_node1_1-instance_attributes-pcmk_host_check" name="pcmk_host_check" value="static-list"/>
          <nvpair id="fence_node1_1-instance_attributes-pcmk_reboot_timeout" name="pcmk_reboot_timeout" value="40s"/>
          <nvpair id="fence_node1_1-instance_attributes-pcmk_off_timeout" name="pcmk_off_timeout" value="40s"/>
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
          <nvpair id="fence_node2_1-instance_attributes-pcmk_reboot_timeout" name="pcmk_reboot_timeout" value="40s"/>
          <nvpair id="fence_node2_1-instance_attributes-pcmk_off_timeout" name="pcmk_off_timeout" value="40s"/>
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
      <primitive id="fence_node3_1" class="stonith" type="fence_redfish">
        <instance_attributes id="fence_node3_1-instance_attributes">
          <nvpair id="fence_node3_1-instance_attributes-ip" name="ip" value="192.168.42.254"/>
          <nvpair id="fence_node3_1-instance_attributes-username" name="username" value="fournines"/>
          <nvpair id="fence_node3_1-instance_attributes-ssl_secure" name="ssl_secure" value="1"/>
          <nvpair id="fence_node3_1-instance_attributes-systems_uri" name="systems_uri" value="/redfish/v1/Systems/node3"/>
          <nvpair id="fence_node3_1-instance_attributes-password_script" name="password_script" value="cat /etc/fournines/fencing/lab.switches"/>
          <nvpair id="fence_node3_1-instance_attributes-pcmk_host_list" name="pcmk_host_list" value="node3"/>
          <nvpair id="fence_node3_1-instance_attributes-pcmk_host_check" name="pcmk_host_check" value="static-list"/>
          <nvpair id="fence_node3_1-instance_attributes-pcmk_reboot_timeout" name="pcmk_reboot_timeout" value="40s"/>
          <nvpair id="fence_node3_1-instance_attributes-pcmk_off_timeout" name="pcmk_off_timeout" value="40s"/>
        </instance_attributes>
        <operations>
          <op id="fence_node3_1-start-0s" name="start" interval="0s" timeout="60s"/>
          <op id="fence_node3_1-monitor-60s" name="monitor" interval="60s" timeout="60s"/>
        </operations>
        <meta_attributes id="fence_node3_1-meta_attributes">
          <nvpair id="fence_node3_1-meta_attributes-priority" name="priority" value="2"/>
          <nvpair id="fence_node3_1-meta_attributes-failure-timeout" name="failure-timeout" value="120s"/>
        </meta_attributes>
      </primitive>
      <primitive id="p_ip_api" class="ocf" provider="heartbeat" type="IPaddr2">
        <instance_attributes id="p_ip_api-instance_attributes">
          <nvpair id="p_ip_api-instance_attributes-ip" name="ip" value="192.168.42.103"/>
          <nvpair id="p_ip_api-instance_attributes-cidr_netmask" name="cidr_netmask" value="24"/>
        </instance_attributes>
        <operations>
          <op id="p_ip_api-start-0s" name="start" interval="0s" timeout="60s"/>
          <op id="p_ip_api-stop-0s" name="stop" interval="0s" timeout="60s"/>
          <op id="p_ip_api-monitor-4s" name="monitor" interval="4s" timeout="60s"/>
        </operations>
      </primitive>
      <primitive id="p_keystone" class="ocf" provider="openstack" type="keystone">
        <instance_attributes id="p_keystone-instance_attributes">
          <nvpair id="p_keystone-instance_attributes-config" name="config" value="/etc/keystone/keystone.conf"/>
          <nvpair id="p_keystone-instance_attributes-unit" name="unit" value="keystone.service"/>
          <nvpair id="p_keystone-instance_attributes-url" name="url" value="http://192.168.42.103:5000"/>
        </instance_attributes>
        <operations>
          <op id="p_keystone-start-0s" name="start" interval="0s" timeout="180s"/>
          <op id="p_keystone-stop-0s" name="stop" interval="0s" timeout="60s"/>
          <op id="p_keystone-monitor-4s" name="monitor" interval="4s" timeout="60s"/>
        </operations>
      </primitive>
      <primitive id="p_glance-api" class="ocf" provider="openstack" type="glance-api">
        <instance_attributes id="p_glance-api-instance_attributes">
          <nvpair id="p_glance-api-instance_attributes-config" name="config" value="/etc/glance/glance-api.conf"/>
          <nvpair id="p_glance-api-instance_attributes-unit" name="unit" value="glance-api.service"/>
          <nvpair id="p_glance-api-instance_attributes-url" name="url" value="http://192.168.42.103:9292"/>
        </instance_attributes>
        <operations>
          <op id="p_glance-api-start-0s" name="start" interval="0s" timeout="180s"/>
          <op id="p_glance-api-stop-0s" name="stop" interval="0s" timeout="60s"/>
          <op id="p_glance-api-monitor-4s" name="monitor" interval="4s" timeout="60s"/>
        </operations>
      </primitive>
      <primitive id="p_cinder-api" class="ocf" provider="openstack" type="cinder-api">
        <instance_attributes id="p_cinder-api-instance_attributes">
          <nvpair id="p_cinder-api-instance_attributes-config" name="config" value="/etc/cinder/cinder.conf"/>
          <nvpair id="p_cinder-api-instance_attributes-unit" name="unit" value="cinder-api.service"/>
          <nvpair id="p_cinder-api-instance_attributes-url" name="url" value="http://192.168.42.103:8776"/>
        </instance_attributes>
        <operations>
          <op id="p_cinder-api-start-0s" name="start" interval="0s" timeout="180s"/>
          <op id="p_cinder-api-stop-0s" name="stop" interval="0s" timeout="60s"/>
          <op id="p_cinder-api-monitor-4s" name="monitor" interval="4s" timeout="60s"/>
        </operations>
      </primitive>
    </resources>
    <constraints>
      <rsc_location id="l_fence_node1_1" rsc="fence_node1_1" node="node1" score="-INFINITY"/>
      <rsc_location id="l_fence_node2_1" rsc="fence_node2_1" node="node2" score="-INFINITY"/>
      <rsc_location id="l_fence_node3_1" rsc="fence_node3_1" node="node3" score="-INFINITY"/>
      <rsc_location id="l_p_ip_api_where_members_are_reached" rsc="p_ip_api">
        <rule id="l_p_ip_api_where_members_are_reached-rule" score="10000">
          <expression id="l_p_ip_api_where_members_are_reached-expression" attribute="reached-members" operation="gte" value="2" type="integer"/>
        </rule>
      </rsc_location>
      <rsc_colocation id="c_p_keystone_with_p_ip_api" rsc="p_keystone" with-rsc="p_ip_api" score="INFINITY"/>
      <rsc_colocation id="c_p_glance-api_with_p_ip_api" rsc="p_glance-api" with-rsc="p_ip_api" score="INFINITY"/>
      <rsc_colocation id="c_p_cinder-api_with_p_ip_api" rsc="p_cinder-api" with-rsc="p_ip_api" score="INFINITY"/>
      <rsc_order id="o_p_keystone_before_p_glance-api" first="p_keystone" then="p_glance-api" kind="Optional"/>
      <rsc_order id="o_p_keystone_before_p_cinder-api" first="p_keystone" then="p_cinder-api" kind="Optional"/>
      <rsc_order id="o_p_ip_api_before_p_keystone" first="p_ip_api" then="p_keystone" kind="Mandatory"/>
      <rsc_order id="o_p_ip_api_before_p_glance-api" first="p_ip_api" then="p_glance-api" kind="Mandatory"/>
      <rsc_order id="o_p_ip_api_before_p_cinder-api" first="p_ip_api" then="p_cinder-api" kind="Mandatory"/>
    </constraints>
    <fencing-topology>
      <fencing-level id="fl_node1_1" target="node1" index="1" devices="fence_node1_1"/>
      <fencing-level id="fl_node2_1" target="node2" index="1" devices="fence_node2_1"/>
      <fencing-level id="fl_node3_1" target="node3" index="1" devices="fence_node3_1"/>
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
